//! Which types you can store, and how to change them in a running cluster.
//!
//! # Example
//!
//! A calculator gets a floor, below which it refuses to go. That takes a new field and a new command:
//!
//! ```
//! use raft_node::{Error, Reason, StateMachine, testing::SteppedCluster};
//! use serde::{Deserialize, Serialize};
//!
//! #[derive(Default, Serialize, Deserialize)]
//! struct Calculator {
//!     value: i64,
//!     // New. With `None`, old commands keep their effect. A default of 0 would change it.
//!     #[serde(default)]
//!     floor: Option<i64>,
//! }
//!
//! #[derive(Serialize, Deserialize)]
//! enum Command {
//!     Subtract { number: i64 },
//!     SetFloor { floor: i64 }, // New.
//! }
//!
//! impl StateMachine for Calculator {
//!     type Command = Command;
//!     type Output = i64;
//!     const VERSION: u32 = 2; // As in the old program.
//!
//!     fn apply(&mut self, command: Command) -> i64 {
//!         match command {
//!             Command::Subtract { number } => {
//!                 let result = self.value.saturating_sub(number);
//!                 if self.floor.is_none_or(|floor| result >= floor) {
//!                     self.value = result;
//!                 }
//!             }
//!             Command::SetFloor { floor } => self.floor = Some(floor),
//!         }
//!         self.value
//!     }
//! }
//! # #[derive(Default, Serialize, Deserialize)] struct OldCalculator { value: i64 }
//! # #[derive(Serialize, Deserialize)] enum OldCommand { Subtract { number: i64 } }
//! # impl StateMachine for OldCalculator {
//! #     type Command = OldCommand; type Output = i64; const VERSION: u32 = 2;
//! #     fn apply(&mut self, OldCommand::Subtract { number }: OldCommand) -> i64 {
//! #         self.value = self.value.saturating_sub(number); self.value
//! #     }
//! # }
//!
//! // Run both programs in one simulated cluster, which fails if their states differ.
//! let mut cluster = SteppedCluster::<OldCalculator, Calculator>::new(3)?;
//! cluster.propose(1, &OldCommand::Subtract { number: 50 })?;
//! cluster.run(100)?;
//!
//! for node in [3, 2, 1] {
//!     cluster.upgrade(node)?;
//!     cluster.run(100)?;
//!     let request = cluster.propose_new(node, &Command::SetFloor { floor: -60 })?;
//!     cluster.run(100)?;
//!     // The new command is refused until the last node can read it.
//!     match (node, cluster.new_answer(request)) {
//!         (3 | 2, Some(Err(Error::NotDone(Reason::Incompatible { .. })))) => {}
//!         (1, Some(Ok(-50))) => {}
//!         other => panic!("unexpected: {other:?}"),
//!     }
//! }
//!
//! // Now that the log has a `SetFloor`, the old program stops.
//! assert!(cluster.roll_back(3).and_then(|()| cluster.run(100)).is_err());
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Types
//!
//! A command, an output or a state can have any type whose `Deserialize` reads what its `Serialize`
//! writes. That includes `Decimal`, `Uuid`, dates and times, `serde_json::Value`, validated
//! newtypes, and serde's `tag`, `untagged` and `flatten`. By name, a command can be nested 128
//! levels deep, and a state 256.
//!
//! The node reads each command back before it proposes it, and each snapshot before it stores it.
//! The value must come back with the same types. For example, a `Decimal` is refused if an
//! `untagged` enum would read it as its earlier `String` variant. Such an output reaches its
//! client, but is not remembered for a retry.
//!
//! Avoid types that depend on the machine, such as chrono's `DateTime<Local>`. Members in different
//! time zones may refuse such a command or its retry. If they apply it, their states are reported as
//! [diverged](crate::divergence). Use `DateTime<Utc>` instead.
//!
//! `serde_json::value::RawValue` cannot be stored; use a `Value` or a `String`.
//!
//! A field that `skip_serializing_if` skips comes back as its default, so skip only that value.
//!
//! A new node refuses to start if its first state fails that test; in version 1, only a state with
//! types such as those above is tested at the start. If a later state fails, the node logs a
//! warning, counts it in [`Node::failures`](crate::Node::failures), and cannot write backups. It
//! keeps its last snapshot and the log after it, from which other nodes still get the state. That
//! does not work across a [rise of the version](#other-changes), so a node that cannot store its
//! migrated state stops.
//!
//! # Safe changes
//!
//! From [`VERSION`](crate::StateMachine::VERSION) 2, fields and variants are stored by name. You
//! can then make these changes while you upgrade one node after another:
//!
//! - add a named field with `#[serde(default)]`
//! - change a field from `T` to `Option<T>`, once all members have this release of the crate. Old
//!   programs read `Some`, so only `None` counts as something new. [`Once`](crate::once::Once)
//!   refuses a retry that crosses this change. It is not safe for `()` or a JSON `Value`, whose
//!   `null` would become `None`
//! - add a variant in any position
//! - reorder named fields or variants. A derived `Ord` changes with that order, so do not reorder a
//!   type that is sorted, as in a `BTreeSet`: with `IS_ORDERED`, that is reported as a divergence
//! - rename types
//!
//! A command that the old program can read must have the same effect in the new one, and leave new
//! fields of the state at their defaults. A default must never change, because it is also the value
//! of the field in older data. Use `#[serde(rename)]` to keep a stored name. The variants of an
//! `untagged` enum have no names, so add new ones at the end. Do not move a field such as an
//! `IpAddr` under `flatten`, where serde reads only its human-readable form.
//!
//! Give your types named fields. **A newtype such as `Counter(i64)` or `Put(Value)` cannot gain a
//! field.** A struct or variant with several unnamed fields can gain one with a default at the end,
//! but not under `tag`, `untagged` or `flatten`, where the longer tuple is reported as diverged.
//!
//! Under `tag`, `untagged` and `flatten`, two more changes fail: a first field for a unit variant of a
//! plain enum, which serde cannot read, and an `alias` for a tag or a unit variant, which looks like
//! `#[serde(other)]`.
//!
//! # Other changes
//!
//! Raise `VERSION`. Once all members are connected and support the new version, the cluster rises
//! to it at one entry of the log, and never falls again. Every node calls
//! [`migrate`](crate::StateMachine::migrate) there and takes a snapshot, and new members never get
//! the earlier entries. [`Context::version`](crate::Context::version) tells `apply` which rules
//! hold. [`max_cluster_version`](crate::Builder::max_cluster_version) delays the rise, so that you
//! can still roll back. A member that is lost, even a [learner](crate::Builder::stay_learner),
//! prevents the rise until you [`remove`](crate::Node::remove) it.
//!
//! To replace a field:
//!
//! 1. In version 3, add the new field with a default, and move the data in `migrate`. Give the old
//!    field `#[serde(default, skip_serializing_if = "…")]`. Propose commands with the new field
//!    once [`Node::cluster_version`](crate::Node::cluster_version) is 3. Keep applying the old one,
//!    because a command with it may still be under way.
//! 2. In a later release, set `OLDEST_VERSION` to 3, and delete the old field and the old rules.
//!
//! Under `flatten`, this recipe fails if the old field was stored with a value that is now skipped,
//! such as 0. Keep the old field there, and do not skip it.
//!
//! A node cannot replay a command with a deleted field. So from version 3,
//! [`Node::stop`](crate::Node::stop) takes a snapshot. That does not help a node that was killed, is
//! new, or knows of a [divergence](crate::divergence). To cover those too, raise the version once
//! more between the two steps.
//!
//! # Opening refused data
//!
//! If a committed value comes back changed, such as a time in another zone, the node warns once and
//! goes on. Its next snapshot has the changed value.
//!
//! A node does not start, or stops, if its types would lose a stored field or variant, round a
//! number to fit a float, or take the elements of a list for fields. To read such data anyway, copy
//! the directory, and add this line to your state machine:
//!
//! ```
//! const IS_LENIENT: bool = true;
//! ```
//!
//! The node then takes whatever serde makes of its snapshots, its log and a backup, and **its next
//! snapshot lacks what did not fit**. Run that program on all members, or they may diverge. New
//! commands are still checked. Remove the line once every member has taken a snapshot; in version 1,
//! also delete the file `types`.
//!
//! No option reads what serde itself rejects. Give a missing field `#[serde(default)]`, and bring back
//! an unknown variant or the former type of a value. By position, restore the former fields.
//!
//! # How commands are checked
//!
//! Each node announces its types and a checksum of its executable through the log. While members
//! run different executables, the proposer first sends them the command. They read it without
//! applying it, and send back what they have read. This takes one round trip and no disk write.
//!
//! | situation | what happens |
//! |---|---|
//! | A new field has its default value | It is stored with a mark that lets old programs ignore it |
//! | A member would reject, drop or round anything, read a list as a set or a field as a key of a map, or the reverse | The command fails with [`Reason::Incompatible`](crate::Reason::Incompatible), before the log |
//! | A part of the state is a list on one member and a set on another | All commands fail in the same way until the members agree again. [Replace the field](#other-changes) instead |
//! | A member with another program is down | The command needs a majority that reads it. It is refused only if that member's announced types rule it out: by an unknown field or variant, a missing field, another kind of value, or a number that does not fit. So a deployment that changes no type refuses nothing |
//! | A node is rolled back before anything new was used | It works. Once it has announced its types, new commands are refused again |
//! | A node is rolled back, or joins with an old program, after something new was used | It stops, and names the type, the field or variant, and the remedy |
//!
//! A member whose release of this crate cannot be asked is judged like one that is down.
//!
//! To test an upgrade, follow [the example](#example), and also call
//! [`take_snapshot`](crate::testing::SteppedCluster::take_snapshot) before and during it.
//!
//! # Version 1
//!
//! A program without `VERSION` stores fields and variants by position, in the format of `bincode`,
//! and its commands have no time. A value that would not come back the same that way, such as a
//! variant after one with `#[serde(skip)]`, is stored by name. The other members are asked about each
//! such command, and a majority must answer. Releases of this crate that refused these values cannot
//! read them. A [`Machine`](crate::Machine) without `NAMED_SINCE` has no names, so such a command
//! fails with [`Reason::Unreadable`](crate::Reason::Unreadable). Write `Deserialize` with the fields
//! in the order of `Serialize`: in a state, a difference may go unnoticed.
//!
//! The only safe changes are an `alias`, and a new variant at the end of an enum, which you must
//! not use until all members know it. A node refuses to start if its types would misread its own
//! directory. Where it cannot see into the type of the commands, it keeps up to 256 real ones of up
//! to 4 KiB in the file `types`, and tests the next program with them. It cannot detect a change
//! behind a validated type in a tuple that only the state has, nor that a new member has other
//! types.
//!
//! To leave version 1, deploy `VERSION = 2` with unchanged types, and change them in the next
//! release. The leader first tries to store the state and the commands since its last snapshot by
//! name. If that fails, it logs why, and the cluster stays at version 1. After the rise, there is
//! no way back.
//!
//! # Cost
//!
//! `cargo bench -p raft-node --bench encoding` compares the two encodings. Marking defaults takes a
//! further decoding for each field that the cluster's first program, or a member's, may lack. By
//! name, a `Vec<u8>` takes up to three bytes for each of its own. That does not count towards a
//! command's limit until it reaches 15.5 MiB, but `bytes::Bytes` is smaller and faster.
//!
//! To check a snapshot, the node builds a second copy of the state, and holds up to two encodings
//! of it. For a `HashMap` of 140 MB in memory and 48 MB encoded, an allocator counted 241 MB more,
//! or 299 MB with a new field and a JSON value. Serde also buffers a hidden type as a whole, so do
//! not put a large collection under `tag`, `untagged` or `flatten`. A restore takes time in
//! proportion to the size, and after a change of types also to the depth of nesting.
//!
//! Version 1 encodes each command and snapshot by name too, to find fields that
//! `skip_serializing_if` leaves out. The node applies no commands while it encodes a snapshot.
//!
//! # What cannot be checked
//!
//! The node refuses only what it can show to be misread. It does not know:
//!
//! - **What a member that is down would accept.** Its announced types show neither validation, as
//!   in a `Uuid` or behind `try_from`, nor *hidden types*: those under `tag`, `untagged` and
//!   `flatten`, and those after a validated type in a tuple. They do not always show that a field or
//!   an element is required, or that a wrapper holds a set. Use a change in such a place only once
//!   all members have it.
//! - **Hidden types in the state.** A change in them, such as from a list to a set, is noticed only
//!   in commands.
//! - **The variant of an `untagged` enum.** Serde writes only its contents. If two variants
//!   have the same contents, as `A(String)` and `B(String)` or two unit structs do, the second may be
//!   read as the first.
//! - **What serde leaves out without a trace.** After a field of a tuple that `skip_serializing_if`
//!   omits, the others move up. A flattened `None` comes back as `Some` if all its fields are
//!   optional. Avoid both. A skipped field comes back as its default, even if it had another value.
//! - **What a type's own `Deserialize` does to stored data.** It may clamp a number, or normalize two
//!   keys of a map to one, which loses an entry. Only in hidden types does that cause a warning.
//!   A single key of a flattened map can become a `#[serde(other)]` variant unnoticed.
//! - **Which element of a set has become which.** If a collection comes back in another order, the
//!   node only counts the values under each name.
//! - **Why a hidden field is gone.** It counts as an `alias` if a new field has the same value, and as
//!   skipped if it was empty and its struct uses `flatten`.
//! - **The types that wrote earlier data.** A set reads a stored list, without its order and its
//!   duplicates. A flattened map takes a stored field that is not marked as a default, and a new
//!   field takes a stored entry of its name.
//! - **Whether a newtype has gained a field.** It may then read a stored list such as `[7, 60]`, or a
//!   map, as its fields. The node notices a list, except in data from earlier releases of this crate,
//!   in a flattened variant, directly beside or inside a tuple, under a key that is read as another,
//!   and in a value without any name, text or integer.
//!
//! A member that gets a command that it cannot read stops until it is upgraded. One that reads
//! other values than the rest is reported as [diverged](crate::divergence).
//!
//! These defaults may get no mark, and then count as something new:
//!
//! - `Some` in a hidden type
//! - any in a command or a state that writes a `HashSet` as a text
//! - a field of a command that has more than 64 fields and flattened entries in one struct
//! - a field of a hidden type that has replaced two old ones, if only one of those had the field
//!
//! [`Once`](crate::once::Once) knows a command only by a checksum without the marked fields. It
//! takes a retry for a different command, and refuses it, if the first attempt had a mark that the
//! retry lacks. That can happen to a hidden field after a rollback, or if it has a default in only
//! one program.
