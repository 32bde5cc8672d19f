//! Request numbers, which are used to match responses to requests.

/// The request numbers of one run of a node. They are never reused, and the first one is random.
///
/// A response may arrive after the requesting node was restarted. If every run started with zero,
/// the node could match that response to a new request. Random 64-bit numbers practically never
/// collide, and other nodes do not have to know which run has sent a request.
#[derive(Debug)]
pub struct RequestNumbers {
    next: u64,
}

impl Default for RequestNumbers {
    fn default() -> Self {
        RequestNumbers {
            next: rand::random(),
        }
    }
}

impl RequestNumbers {
    /// Returns the number that [`take`](RequestNumbers::take) will return next.
    pub fn peek(&self) -> u64 {
        self.next
    }

    /// Returns a number that this run has not used yet.
    pub fn take(&mut self) -> u64 {
        let number = self.next;
        self.next = number.wrapping_add(1);
        number
    }
}
