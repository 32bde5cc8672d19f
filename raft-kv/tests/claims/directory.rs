//! `member` in the data directory means what it means in etcd, and older directories get one.

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::identity::serves;
use crate::support::{Member, Sandbox, output};

pub(crate) fn names(directory: &Path) -> Vec<String> {
    let files = fs::read_dir(directory).unwrap().flatten();
    let mut names: Vec<_> = files
        .map(|it| it.file_name().display().to_string())
        .collect();
    names.sort();
    names
}

pub(crate) fn shell(sandbox: &Sandbox, script: &str) {
    let mut shell = Command::new("sh");
    output(shell.args(["-ec", script]).current_dir(sandbox.path(""))).unwrap();
}

async fn keys(member: &Member) -> i64 {
    member.all_at(0).await.unwrap().count
}

/// Gives the stopped member `a` the layout of cluster version 4 and lower, unless it has it.
pub(crate) fn flatten(sandbox: &Sandbox) {
    let script = "cd a.etcd; test -d member || exit 0
        for it in member/snap/*; do mv $it store.redb${it#member/snap/db}; done
        rmdir member/snap; mv member/* .; rmdir member";
    shell(sandbox, script);
}

/// Leaves a flat directory with two keys, of which the second is only in the log.
async fn flat(sandbox: &Sandbox) -> Member {
    let mut member = sandbox.plain("a", "");
    member.start().await;
    member.put("saved", "1").await;
    member.stop().await;
    member.start().await;
    member.put("logged", "2").await;
    member.kill();
    flatten(sandbox);
    member
}

#[tokio::test]
async fn the_data_goes_and_comes_back_with_member() {
    let sandbox = Sandbox::new();
    let mut member = sandbox.plain("a", "");
    member.start().await;
    member.put("key", "value").await;
    for (script, expected) in [
        ("test -s a.etcd/member/snap/db", 1),
        ("mv a.etcd/member a.etcd/member.bak", 0),
        ("rm -r a.etcd/member; mv a.etcd/member.bak a.etcd/member", 1),
        ("rm -r a.etcd/member; rmdir a.etcd", 0),
    ] {
        member.kill();
        shell(&sandbox, script);
        member.start().await;
        assert_eq!(keys(&member).await, expected, "{script}");
    }
}

#[tokio::test]
async fn a_half_wiped_member_is_refused_with_the_remedy() {
    for wipe in ["-r snap wal", "-r snap/* wal/*", "snap/db", "[!s]*"] {
        let sandbox = Sandbox::new();
        let mut member = sandbox.plain("a", "");
        member.start().await;
        member.put("key", "value").await;
        member.kill();
        shell(&sandbox, &format!("cd a.etcd/member; rm -f {wipe}"));
        for option in ["", "--force-new-cluster"] {
            member.add_options(option);
            member.spawn();
            assert!(!serves(&mut member).await, "{wipe} {option}");
        }
        member.logged("all of `member`").await;
        shell(&sandbox, "rm -r a.etcd/member");
        member.start().await;
        assert_eq!(keys(&member).await, 0);
    }
}

#[tokio::test]
async fn the_files_of_the_operator_are_neither_taken_for_data_nor_moved() {
    let sandbox = Sandbox::new();
    let mut member = flat(&sandbox).await;
    let files = ".snapshot/a nightly.snapshot store.db restore.tmp/a upgrade.new/a restore.out/a";
    shell(
        &sandbox,
        &format!("cd a.etcd; mkdir -p $(dirname {files}); touch {files}"),
    );
    member.start().await;
    member.logged("the next restart moves").await;
    member.stop().await;
    shell(
        &sandbox,
        "cd a.etcd; rm -r member; echo mine | tee peers.txt cluster-token force-new-cluster.txt",
    );
    member.start().await;
    assert_eq!(keys(&member).await, 0);
    shell(
        &sandbox,
        &format!("cd a.etcd; ls {files}; cmp peers.txt force-new-cluster.txt"),
    );
}

#[tokio::test]
async fn a_folder_with_the_name_of_a_stage_is_reported_and_left_alone() {
    for is_flat in [false, true] {
        let sandbox = Sandbox::new();
        let mut member = sandbox.plain("a", "");
        member.start().await;
        member.put("key", "value").await;
        member.stop().await;
        let stages = "$(for n in restore upgrade force-new-cluster; do echo $n.tmp $n.new $n.out $n.in; done)";
        let list = format!("cd a.etcd; find {stages} | sort");
        for fill in [
            "mkdir new old scratch; touch new/notes",
            "mkdir snap; touch snap/notes peers.txt",
            "touch lock store.redb",
        ] {
            if is_flat {
                flatten(&sandbox);
            }
            let make = format!("for s in {stages}; do rm -rf $s; mkdir $s; (cd $s; {fill}); done");
            shell(
                &sandbox,
                &format!("(cd a.etcd; {make}); rm a.log; {list} > ../before"),
            );
            member.start().await;
            assert_eq!(keys(&member).await, 1);
            member.stop().await;
            shell(&sandbox, &format!("{list} | cmp ../before"));
            member.logged("ignoring a.etcd/restore.tmp").await;
        }
    }
}

#[tokio::test]
async fn a_member_of_unknown_origin_is_neither_deleted_nor_used_nor_hidden() {
    let sandbox = Sandbox::new();
    let mut member = sandbox.plain("a", "");
    member.start().await;
    member.put("key", "value").await;
    member.stop().await;
    shell(&sandbox, "cp -R a.etcd/member a.etcd/restore.new");
    member.start().await;
    member.stop().await;
    shell(
        &sandbox,
        "test -s a.etcd/restore.new/vote; rm -r a.etcd/member",
    );
    member.spawn();
    assert!(!serves(&mut member).await);
    member.logged("restore.new may be this member's data").await;

    // This is what an interrupted conversion by an older program leaves.
    shell(
        &sandbox,
        "cd a.etcd; mkdir -p restore.tmp/scratch restore.tmp/old",
    );
    member.start().await;
    assert_eq!(keys(&member).await, 1);
    assert_eq!(names(&sandbox.path("a.etcd")), ["member"]);
}

#[tokio::test]
async fn a_copy_of_the_database_is_restored_with_a_warning_or_refused() {
    let sandbox = Sandbox::new();
    let mut member = sandbox.plain("a", "");
    member.start().await;
    member.put("key", "value").await;
    member.signal("STOP");
    shell(&sandbox, "cp a.etcd/member/snap/db unsaved");
    member.signal("CONT");
    member.stop().await;
    shell(&sandbox, "cp a.etcd/member/snap/db saved; chmod 400 saved");
    for (command, cause) in [
        (
            "verify unsaved --skip-hash-check",
            "no write had been saved",
        ),
        ("restore saved --data-dir b.etcd", "needs --skip-hash-check"),
    ] {
        let why = sandbox.run(command).unwrap_err();
        assert!(why.contains(cause), "{why}");
    }
    let report = sandbox.run("restore saved --data-dir b.etcd --skip-hash-check");
    assert!(report.unwrap().contains("can lack"));
    shell(&sandbox, "cmp saved a.etcd/member/snap/db");
    let mut restored = sandbox.plain("b", "");
    restored.start().await;
    assert_eq!(keys(&restored).await, 1);
}

#[tokio::test]
async fn the_files_move_at_the_first_restart_after_the_version_has_risen() {
    for is_killed in [false, true] {
        let sandbox = Sandbox::new();
        let mut member = flat(&sandbox).await;
        fs::write(sandbox.path("a.etcd/store.yml"), "the installer's").unwrap();
        member.start().await;
        member.logged("the next restart moves").await;
        if is_killed {
            member.kill();
            member.start().await;
        } else {
            member.stop().await;
        }
        assert_eq!(names(&sandbox.path("a.etcd")), ["member", "store.yml"]);
        member.kill();
        member.start().await;
        assert_eq!(keys(&member).await, 2);
    }
}

#[tokio::test]
async fn a_move_that_was_interrupted_after_any_file_is_finished() {
    let sandbox = Sandbox::new();
    let mut member = flat(&sandbox).await;
    shell(&sandbox, "mv a.etcd flat");
    let mut files = names(&sandbox.path("flat"));
    files.retain(|name| name != "lock");
    files.sort_by_key(|name| name != "vote");
    for count in 0..=files.len() {
        shell(
            &sandbox,
            "rm -rf a.etcd; cp -R flat a.etcd; mkdir -p a.etcd/upgrade.in/snap",
        );
        for name in &files[..count] {
            let moved = name
                .replace("store.redb", "snap/db")
                .replace("store.", "snap/db.");
            shell(
                &sandbox,
                &format!("mv a.etcd/{name} a.etcd/upgrade.in/{moved}"),
            );
        }
        member.start().await;
        assert_eq!(keys(&member).await, 2, "after {count} files");
        assert_eq!(names(&sandbox.path("a.etcd")), ["member"]);
        member.kill();
    }
}

#[tokio::test]
async fn a_member_beside_the_files_of_another_one_is_refused() {
    let sandbox = Sandbox::new();
    let mut member = flat(&sandbox).await;
    sandbox.run("salvage backup --data-dir a.etcd").unwrap();
    sandbox.run("restore backup --data-dir seed").unwrap();
    member.add_options("--force-new-cluster");
    for script in [
        "mv seed/member a.etcd",
        "mkdir a.etcd/upgrade.in; mv a.etcd/vote a.etcd/upgrade.in",
    ] {
        shell(
            &sandbox,
            &format!("{script}; ls -lR a.etcd > before; rm a.log"),
        );
        member.spawn();
        assert!(!serves(&mut member).await);
        member.logged("contains both").await;
        shell(&sandbox, "ls -lR a.etcd | cmp before");
    }
    shell(&sandbox, "mv a.etcd/member seed");
    member.start().await;
    assert_eq!(keys(&member).await, 2);
}

#[tokio::test]
async fn a_member_on_another_disk_runs_and_is_never_replaced_by_a_local_one() {
    let sandbox = Sandbox::new();
    shell(&sandbox, "mkdir a.etcd disk; ln -s ../disk a.etcd/member");
    let mut member = sandbox.plain("a", "");
    member.start().await;
    member.put("key", "value").await;
    member.stop().await;
    member.add_options("--force-new-cluster");
    member.spawn();
    assert!(!member.exited().await.success());
    assert!(
        member
            .log()
            .contains("link or mount the whole data directory")
    );
    shell(&sandbox, "test -L a.etcd/member; test -s disk/snap/db");
}

#[tokio::test]
async fn a_forced_cluster_survives_an_interruption_at_any_step() {
    let sandbox = Sandbox::new();
    let mut member = flat(&sandbox).await;
    shell(&sandbox, "cp -R a.etcd flat");
    let options = member.options.clone();
    member.add_options("--force-new-cluster");
    member.start().await;
    member.put("forced", "3").await;
    member.kill();
    member.options = options;
    shell(&sandbox, "mv a.etcd/member new; mv a.etcd/before-* old");
    // What a crash leaves in the data directory, and whether the new member counts by then.
    for (script, is_new) in [
        ("cp -R ../old member; cp -R ../new $f.new", false),
        (
            "cp -R ../old before-$f; cp -R ../new $f.new; mkdir -p $f.tmp/scratch",
            true,
        ),
        ("cp ../flat/* .; cp -R ../new $f.new", true),
        (
            "cp ../flat/* .; cp -R ../new $f.new; mkdir $f.out; mv vote $f.out",
            true,
        ),
        // Programs of cluster version 4 move the new files out of `.in`.
        (
            "cp -R ../flat $f.out; cp -R ../new $f.in; mv $f.in/vote .",
            true,
        ),
    ] {
        let enter = "rm -r a.etcd; mkdir a.etcd; cd a.etcd; f=force-new-cluster";
        shell(&sandbox, &format!("{enter}; {script}"));
        member.start().await;
        assert_eq!(keys(&member).await, 2 + i64::from(is_new), "{script}");
        member.kill();
        if is_new {
            let salvage = "salvage kept --data-dir a.etcd/before-force-new-cluster";
            assert!(sandbox.run(salvage).unwrap().starts_with("Saved 2 keys"));
            shell(&sandbox, "rm kept; rm -r a.etcd/before-*");
        }
        assert_eq!(names(&sandbox.path("a.etcd")), ["member"], "{script}");
    }
}
