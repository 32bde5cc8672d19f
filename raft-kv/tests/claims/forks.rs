//! A member whose log contradicts the others', because a voter has started from an old copy.

use crate::damage::leader;
use crate::directory::shell;
use crate::space::status;
use crate::support::{Member, Sandbox, start_all, until};

/// Lets `a` keep a longer log than `b` and `c`, with a term that those two then use again.
async fn use_a_term_twice(sandbox: &Sandbox, members: &mut [Member; 3]) {
    members.iter_mut().for_each(Member::kill);
    shell(
        sandbox,
        "for name in a b c; do cp -R $name.etcd $name; done",
    );
    // After a split vote, the two terms differ.
    for _ in 0..20 {
        let mut terms = Vec::new();
        for (at, name, writes) in [(0, "a", 60), (1, "b", 10)] {
            members.iter_mut().for_each(Member::kill);
            let roll_back = "do rm -r $name.etcd; cp -R $name $name.etcd; done";
            shell(sandbox, &format!("for name in {name} c; {roll_back}"));
            members[at].spawn();
            members[2].start().await;
            for count in 0..writes {
                members[2].put(&format!("{name}/{count}"), "").await;
            }
            until("all writes", async || members[at].all_at(0).await.ok()).await;
            terms.push(leader([&members[at], &members[2]]).await.1);
        }
        if terms[0] == terms[1] {
            return;
        }
    }
    panic!("the terms never matched");
}

async fn until_forked(member: &Member, peers: f64) {
    let metric = async || member.metric("raft_kv_forked_peers").await;
    until("the fork", async || {
        (metric().await == Some(peers)).then_some(())
    })
    .await;
}

#[tokio::test]
async fn a_forked_member_neither_leads_nor_answers_and_says_what_to_do() {
    let sandbox = Sandbox::new();
    let mut members = sandbox.listed("");
    start_all(&mut members).await;
    use_a_term_twice(&sandbox, &mut members).await;
    let [a, b, c] = &mut members;

    // Without `b`, only `a` can make a majority with `c`, and its log looks newer.
    b.kill();
    a.spawn();
    a.logged("serving clients").await;
    assert!(a.all_at(0).await.is_err());
    until_forked(c, 1.0).await;
    assert_eq!(a.probe("/readyz").await.unwrap().0, 503);

    b.start().await;
    until_forked(a, 2.0).await;
    let reports = async |member: &Member, text: &str| {
        member.logged(text).await;
        let errors = status(member).await.errors;
        assert!(errors.iter().any(|it| it.contains(text)), "{errors:?}");
    };
    reports(a, "This node is outvoted").await;
    reports(c, &format!("at {} contradicts", a.peer)).await;
    assert!(!c.log().contains("This node is outvoted"));
    for member in [&*b, &*c] {
        member.put("after", "the fork").await;
        assert_eq!(member.all_at(0).await.unwrap().count, 11);
    }

    a.kill();
    a.spawn();
    assert_eq!(a.exited().await.code(), Some(3));
    shell(&sandbox, "mv a.etcd kept");
    a.start().await;
    assert_eq!(a.all_at(0).await.unwrap().count, 11);
    until_forked(b, 0.0).await;
    until_forked(c, 0.0).await;
    let report = sandbox.run("salvage backup --data-dir kept").unwrap();
    assert!(report.starts_with("Saved 60 keys"), "{report}");
}

#[tokio::test]
async fn the_alarm_ends_once_the_host_has_new_data_although_its_old_id_stays() {
    let sandbox = Sandbox::new();
    let mut members = sandbox.discovering_cluster("").await;
    use_a_term_twice(&sandbox, &mut members).await;
    let [a, b, _] = &mut members;
    a.spawn();
    a.logged("This node is outvoted").await;
    until_forked(b, 1.0).await;
    a.kill();
    shell(&sandbox, "mv a.etcd kept");
    a.start().await;
    until_forked(b, 0.0).await;
}
