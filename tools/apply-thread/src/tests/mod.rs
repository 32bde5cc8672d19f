mod apply_order;
mod disks;
mod lossy;
mod promises;
mod queues;
mod written;

#[test]
fn every_apply_thread_reaches_the_same_sum() {
    let sums = crate::add_up_to(100).expect("no node fails");
    let totals: Vec<u64> = sums.iter().map(|(_, sum)| sum.total()).collect();
    assert_eq!(totals, [5050; 3]);
}
