//! Executes transactions.
//!
//! A transaction first decides which branches run and whether all their operations are possible.
//! Only then does it write. It has to undo its writes only if it exceeds its [`Budget`], or deletes
//! a key that a later put needs.
//!
//! A read-only transaction can also run on a [`View`], while the store continues to apply commands.

use std::io;

use crate::api::check::Rules;
use crate::api::{
    Answer, Compare, Error, KeyValue, MAX_OPERATIONS, Operation, Property, Put, Range, Relation,
    Revision, Txn,
};
use crate::error::Failure;
use crate::execution::Execution;
use crate::locks::read;
use crate::reader::View;
use crate::reader::budget::Budget;
use crate::reader::range;

impl Compare {
    /// Whether the comparison holds for a key. `kv` is `None` if the key does not exist.
    fn holds(&self, kv: Option<&KeyValue>) -> bool {
        let number = |property: fn(&KeyValue) -> i64| kv.map_or(0, property);
        let ordering = match &self.property {
            Property::Version(given) => number(|kv| kv.version).cmp(given),
            Property::Create(given) => number(|kv| kv.create_revision).cmp(given),
            Property::Mod(given) => number(|kv| kv.mod_revision).cmp(given),
            Property::Lease(given) => number(|kv| kv.lease).cmp(given),
            Property::Value(given) => match kv {
                Some(kv) => kv.value.cmp(given),
                // If the key does not exist, every value comparison fails, even `NotEqual`.
                None => return false,
            },
        };
        match self.relation {
            Relation::Equal => ordering.is_eq(),
            Relation::Greater => ordering.is_gt(),
            Relation::Less => ordering.is_lt(),
            Relation::NotEqual => ordering.is_ne(),
        }
    }
}

impl Txn {
    /// Whether any operation, in either branch, is a write.
    pub fn has_writes(&self) -> bool {
        let mut operations = self.success.iter().chain(&self.failure);
        operations.any(|operation| match operation {
            Operation::Range(_) => false,
            Operation::Put(_) | Operation::Delete(_) => true,
            Operation::Txn(txn) => txn.has_writes(),
        })
    }
}

impl View {
    /// Runs a read-only transaction. A transaction that [has writes](Txn::has_writes) fails with
    /// [`Error::ReadOnly`].
    pub fn txn(&self, txn: &Txn) -> io::Result<Result<Answer, Error>> {
        self.txn_within(txn, MAX_OPERATIONS)
    }

    /// Runs a transaction like [`txn`](View::txn), with `max_operations` in place of
    /// [`MAX_OPERATIONS`].
    pub fn txn_within(
        &self,
        txn: &Txn,
        max_operations: usize,
    ) -> io::Result<Result<Answer, Error>> {
        self.txn_up_to(txn, max_operations, usize::MAX)
    }

    /// Runs a transaction like [`txn_within`](View::txn_within), but also fails with
    /// [`Error::AnswerTooLarge`] if the answer takes more than `max_bytes`.
    pub fn txn_up_to(
        &self,
        txn: &Txn,
        max_operations: usize,
        max_bytes: usize,
    ) -> io::Result<Result<Answer, Error>> {
        self.answer(|| {
            if txn.has_writes() {
                return Err(Error::ReadOnly.into());
            }
            txn.check_within(max_operations)?;
            let budget = Budget::limited(max_operations).up_to(max_bytes);
            Execution::new(self.clone(), budget).txn(txn)
        })
    }

    /// Returns an error if a put names a lease that does not exist, or if it sets `ignore_value` or
    /// `ignore_lease` for a key that does not exist.
    pub(crate) fn check_put(&self, put: &Put) -> Result<(), Failure> {
        if put.lease != 0 && !read(&self.leases).contains(put.lease) {
            return Err(Error::LeaseNotFound.into());
        }
        self.check_key_exists(put, self.revision)
    }

    /// Returns an error if a put keeps a part of a key that does not exist at the revision `at`.
    fn check_key_exists(&self, put: &Put, at: Revision) -> Result<(), Failure> {
        if (put.ignore_value || put.ignore_lease) && self.state.get(&put.key, at)?.is_none() {
            return Err(Error::KeyNotFound.into());
        }
        Ok(())
    }
}

/// What a transaction has decided before it runs.
#[derive(Default)]
struct Plan {
    /// Whether the comparisons hold, for each transaction in the order in which they begin.
    branches: Vec<bool>,
    /// The error of the first read that fails. As in etcd, that of any put takes precedence.
    failed_read: Option<Error>,
}

impl Execution {
    /// Carries out a transaction. If it is refused, the caller has to undo its writes.
    pub(crate) fn txn(&mut self, txn: &Txn) -> Result<Answer, Failure> {
        if self.budget.rules == Rules::Legacy {
            txn.check_overlaps(Rules::Legacy)?;
        }
        if self.budget.is_limited() {
            txn.check_ranges_within(self.budget.max_operations)?;
        }
        let mut plan = Plan::default();
        self.decide(txn, &mut plan)?;
        plan.failed_read.map_or(Ok(()), Err)?;
        let answer = self.run(txn, &mut plan.branches.into_iter())?;
        self.budget.check()?;
        Ok(answer)
    }

    pub(crate) fn compare(&mut self, compare: &Compare) -> io::Result<bool> {
        let (mut keys, mut bytes, mut all) = (0, 0, true);
        self.state()
            .scan(&compare.keys, self.view.revision, |item| {
                keys += 1;
                if all {
                    let kv = self.state().load(item)?;
                    bytes += kv.answer_size();
                    all = compare.holds(Some(&kv));
                }
                Ok(())
            })?;
        self.budget.charge(keys, bytes);
        Ok(if keys > 0 { all } else { compare.holds(None) })
    }

    /// Decides which branch of the transaction will run, and validates that branch's operations.
    /// Does the same for each transaction nested in that branch. All checks use the state before
    /// the outermost transaction.
    fn decide(&mut self, txn: &Txn, plan: &mut Plan) -> Result<(), Failure> {
        let mut holds = true;
        for compare in &txn.compare {
            holds = holds && self.compare(compare)?;
            self.budget.check()?;
        }
        plan.branches.push(holds);
        let (revision, compacted) = (self.view.revision, self.view.compacted);
        for operation in if holds { &txn.success } else { &txn.failure } {
            match operation {
                Operation::Range(range) => match range.at(revision, compacted) {
                    Ok(_) => {}
                    Err(error) if self.budget.rules == Rules::Legacy => return Err(error.into()),
                    Err(error) => _ = plan.failed_read.get_or_insert(error),
                },
                Operation::Put(put) => {
                    // Within a transaction, etcd reports a missing key before a missing lease.
                    if self.budget.rules == Rules::Etcd && put.lease != 0 {
                        self.view.check_key_exists(put, revision)?;
                    }
                    self.view.check_put(put)?;
                }
                Operation::Delete(_) => {}
                Operation::Txn(txn) => self.decide(txn, plan)?,
            }
        }
        Ok(())
    }

    /// Runs a transaction after [`decide`](Execution::decide). If it exceeds the budget, the answer
    /// is incomplete.
    fn run(
        &mut self,
        txn: &Txn,
        decisions: &mut impl Iterator<Item = bool>,
    ) -> Result<Answer, Failure> {
        let holds = decisions.next().unwrap_or_default();
        let mut answers = Vec::new();
        for operation in if holds { &txn.success } else { &txn.failure } {
            if self.budget.check().is_err() {
                break;
            }
            answers.push(match operation {
                Operation::Range(range) => self.range(range)?,
                Operation::Put(put) => {
                    self.view.check_key_exists(put, self.current_revision())?;
                    self.put(put.clone())?
                }
                Operation::Delete(delete) => self.delete(delete)?,
                Operation::Txn(txn) => self.run(txn, decisions)?,
            });
        }
        Ok(Answer::Txn(holds, answers))
    }

    /// Reads keys. By default, the read sees the transaction's own earlier writes.
    pub(crate) fn range(&mut self, range: &Range) -> io::Result<Answer> {
        let at = if range.revision > 0 {
            range.revision
        } else {
            self.current_revision()
        };
        self.charge_for_own_changes(&range.keys);
        range::read(&self.view.state, range, at, &mut self.budget).map(Answer::Range)
    }
}
