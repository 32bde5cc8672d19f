//! Chapter 05: nodes that exchange messages.
#![allow(dead_code, reason = "each chapter needs only a part")]

use raft_kernel::{EntryId, Message, MessageBody, ProgressState, Storage};

use lesson::{Cluster, Subject, claim, ensure, watch};

/// Checks every claim of this module.
pub(crate) fn all<N: Subject>() {
    joining::<N>();
    majority::<N>();
    promises::<N>();
    invalid_messages::<N>();
    unreachable::<N>();
    pre_vote::<N>();
}

/// A new node receives the whole log, and then each new command.
pub(crate) fn joining<N: Subject>() {
    claim("05a By hand", || {
        let mut cluster = Cluster::<N>::new(1)?;
        cluster.propose(1, [10, 20, 30])?;
        cluster.expect(1, [10, 20, 30], "After three proposals")?;
        cluster.join(2)?;
        cluster.expect(2, [10, 20, 30], "After joining")?;
        cluster.propose(1, [40])?;
        cluster.expect(2, [10, 20, 30, 40], "After one more proposal")
    });
}

/// A command is applied only once a majority has it.
pub(crate) fn majority<N: Subject>() {
    claim("05a By hand", || {
        let mut cluster = Cluster::<N>::new(2)?;
        cluster.isolated = vec![2];
        cluster.propose(1, [10])?;
        cluster.expect(1, [], "While a proposal cannot reach node 2")?;
        cluster.isolated.clear();
        cluster.run(1)?;
        cluster.expect(1, [10], "Once node 2 answers a heartbeat")
    });
}

/// Votes and entries are stored before they are announced, which [`Cluster`] checks throughout.
pub(crate) fn promises<N: Subject>() {
    claim("05a Make it fail", || {
        let mut cluster = Cluster::<N>::new(3)?;
        cluster.isolated = vec![1];
        cluster.propose(1, [1, 2, 3])?;
        cluster.elect(2)?;
        cluster.propose(2, [10])?;
        cluster.isolated.clear();
        cluster.run(2)?;
        cluster.expect(1, [10], "After a new leader has replaced its entries")?;

        // The first request changes only the term, and the second only the vote.
        cluster.time_out(3)?;
        for (from, last) in [(1, 1), (2, 8)] {
            let body = MessageBody::RequestVote {
                last_index: last,
                last_term: last,
                committed: EntryId::default(),
                transfer: false,
            };
            cluster.act(3, |node| {
                node.step(Message {
                    from,
                    to: 3,
                    term: 9,
                    body,
                })
            })?;
        }
        let vote = cluster.storage(3).hard_state().vote;
        ensure!(
            vote == Some(2),
            "Node 3 has voted for node 2, but has stored {vote:?}."
        );
        Ok(())
    });
}

/// An invalid message is ignored, but a fatal error stops the node.
pub(crate) fn invalid_messages<N: Subject>() {
    claim("05a Send", || {
        let mut cluster = Cluster::<N>::new(2)?;
        // No snapshot can cover these entries, because they are not committed.
        cluster.act(1, |node| node.propose(1).and_then(|()| node.propose(2)))?;
        let term = cluster.status(1).hard_state.term;
        let body = MessageBody::TimeoutNow;
        let result = cluster.node(2).step(Message {
            from: 1,
            to: 9,
            term,
            body,
        });
        ensure!(
            result.is_ok(),
            "A message for another node stops this one: {result:?}"
        );

        watch::NEXT_STEP_FAILS.set(true);
        let body = MessageBody::HeartbeatResponse { read: None };
        let result = cluster.node(1).step(Message {
            from: 2,
            to: 1,
            term,
            body,
        });
        ensure!(
            result.is_err(),
            "`step` ignores a fatal error of the engine."
        );

        // This cuts off the log, so the next entry would leave a gap.
        let storage = cluster.storage(1);
        let last = storage.last_index()?;
        storage.append(&storage.entries(last - 1..last, u64::MAX)?)?;
        let node = cluster.node(1);
        let result = node.propose(1).and_then(|()| node.settle());
        ensure!(
            result.is_err(),
            "The node carries on although its storage refuses an entry."
        );
        Ok(())
    });
}

/// The engine learns of a message that cannot be queued.
pub(crate) fn unreachable<N: Subject>() {
    claim("05a Send", || {
        let mut cluster = Cluster::<N>::new(2)?;
        cluster.act(1, |node| node.propose(1))?;
        let before = cluster.status(1).progress[&2].state;
        let answer = cluster
            .deliver_until(|it| it.to == 1)?
            .ok_or("Node 2 does not answer.")?;
        cluster.act(1, |node| node.step_with_full_queues(answer))?;
        let after = cluster.status(1).progress[&2].state;
        ensure!(
            (before, after) == (ProgressState::Replicate, ProgressState::Probe),
            "The node must call `report_unreachable` if a message cannot be sent, and only then."
        );
        Ok(())
    });
}

/// A node that is cut off starts no new term.
pub(crate) fn pre_vote<N: Subject>() {
    claim("05b A follower is cut off", || {
        let mut cluster = Cluster::<N>::new(2)?;
        cluster.time_out(2)?;
        ensure!(
            cluster.status(2).hard_state.term == cluster.status(1).hard_state.term,
            "A node that is cut off has started a new term. Is pre-vote still turned off?"
        );
        Ok(())
    });
}
