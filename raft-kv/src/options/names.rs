//! Checks that `--name` picks this member, and no other, out of `--initial-cluster`.
//!
//! Hosts that share a name would each take the other's entry for their own, and create separate
//! clusters.

use std::collections::BTreeSet;

use raft_node::address::is_wildcard;

use crate::address::{leads_to, resolve};

/// Why a list does not describe the member that creates a cluster with it.
#[derive(Debug, thiserror::Error)]
pub enum NameError {
    /// The member's address is listed under another name.
    #[error(
        "--initial-cluster lists this member's peer address {address} under the name `{listed}`, \
         but its --name is `{name}`. Give each member its own --name, as in that list"
    )]
    OtherName {
        /// The value of `--name`.
        name: String,
        /// The name in the list.
        listed: String,
        /// The member's address, as it stands in the list.
        address: String,
    },
    /// The member's name is also listed with another host's address.
    #[error(
        "--initial-cluster lists {address} under this member's --name `{name}`, but that is not \
         one of its peer addresses. Give each member its own name, in --name and in that list. If \
         the address does belong to this member, add it to --initial-advertise-peer-urls, but \
         never add another host's"
    )]
    SharedName {
        /// The value of `--name`.
        name: String,
        /// The other host's address.
        address: String,
    },
}

/// Checks the names and addresses in `list` against those of the member.
pub(crate) fn check(
    name: &str,
    list: &[(String, String)],
    advertised: &[String],
    listen: &[String],
) -> Result<(), NameError> {
    let mut own = [advertised, listen].concat();
    // A wildcard stands for whatever this machine can bind, which on some is every address.
    if !advertised.iter().all(|it| is_wildcard(it)) {
        own.retain(|it| !is_wildcard(it));
    }
    // A lookup can be slow or fail, so it only settles what the text leaves open.
    let is_own = |address: &String| own.contains(address) || leads_to(address, &own);
    let (named, others): (Vec<_>, Vec<_>) = list.iter().partition(|it| it.0 == name);
    let named: BTreeSet<&String> = named.into_iter().map(|it| &it.1).collect();

    // A list that has none of the advertised addresses may spell each of them differently.
    let is_respelled =
        named.len() <= advertised.len().max(1) && !advertised.iter().any(|it| named.contains(it));
    // Several ports of one host prove nothing as long as that host is not recognised.
    let hosts = named.iter().map(|it| it.rsplit_once(':').map(|it| it.0));
    let is_one_host = advertised.is_empty() && BTreeSet::from_iter(hosts).len() == 1;
    if !is_respelled
        && (!is_one_host || named.iter().any(|it| is_own(it)))
        && let Some(&address) = named.iter().find(|it| !is_own(it))
    {
        let (name, address) = (name.to_owned(), address.clone());
        return Err(NameError::SharedName { name, address });
    }
    // Without these options, the member takes its address from the list.
    if own.is_empty() || named.iter().any(|it| is_own(it)) {
        return Ok(());
    }
    // Only a wildcard is left to go by, and the member's own name may resolve a moment later.
    if own.iter().all(|it| is_wildcard(it)) && named.iter().any(|it| resolve(it).next().is_none()) {
        return Ok(());
    }
    match others.into_iter().find(|it| is_own(&it.1)) {
        Some((other, address)) => Err(NameError::OtherName {
            name: name.to_owned(),
            listed: other.clone(),
            address: address.clone(),
        }),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Addresses in 203.0.113.0/24 are reserved for documentation, so none is on this machine.
    fn verdict(list: &str, advertised: &str, listen: &str) -> String {
        let expand = |it: &str| it.replace('h', "203.0.113.").replace('l', "127.0.0.1");
        let words = |text: &str| -> Vec<_> { text.split_whitespace().map(expand).collect() };
        let entries = words(list);
        let entries = entries.iter().filter_map(|it| it.split_once('='));
        let list: Vec<_> = entries.map(|(a, b)| (a.into(), b.into())).collect();
        match check("a", &list, &words(advertised), &words(listen)) {
            Ok(()) => "ok".into(),
            Err(NameError::SharedName { address, .. }) => format!("shared with {address}"),
            Err(NameError::OtherName { listed, .. }) => format!("is {listed}"),
        }
    }

    #[test]
    fn a_name_that_another_host_has_is_refused() {
        let all_alike = "a=h1:1 a=h2:1 a=h3:1";
        assert_eq!(verdict(all_alike, "h1:1", ""), "shared with 203.0.113.2:1");
        assert_eq!(verdict(all_alike, "", "h2:1"), "shared with 203.0.113.1:1");
        assert_eq!(verdict(all_alike, "h9:1", ""), "shared with 203.0.113.1:1");
        assert_eq!(verdict("a=l:1 a=l:2", "l:1", ""), "shared with 127.0.0.1:2");
        let shared = "shared with 127.0.0.1:1";
        assert_eq!(verdict("a=h1:1 a=l:1", "h1:1 h1:2", ""), shared);
        assert_eq!(verdict("a=h1:1 a=l:1", "h1:1", "0.0.0.0:1"), shared);
        assert_eq!(verdict("a=h1:1 b=h2:1", "h2:1", ""), "is b");
        assert_eq!(verdict("a=h1:1 b=h2:1", "", "h2:1"), "is b");
        assert_eq!(verdict("a=h1:1 b=l:1", "", "0.0.0.0:1"), "is b");
    }

    #[test]
    fn several_addresses_and_other_spellings_are_accepted() {
        for (list, advertised, listen) in [
            ("a=h1:1 a=h1:2 b=h2:1", "h1:1 h1:2", ""),
            ("a=h1:1 a=h1:2 b=h2:1", "h1:1", "h1:1 h1:2"),
            ("a=h1:1 a=h1:1 b=h2:1", "h1:1", ""),
            ("a=l:1 a=l:2 b=h2:1", "", ""),
            ("a=h1:1 a=h1:2 b=h2:1", "", ""),
            ("a=h1:1 a=l:1 b=h2:1", "h1:1 l:1", "0.0.0.0:1"),
            // The member's own entry does not resolve. Without a port, it needs no lookup to fail.
            ("a=not-yet b=l:1", "h1:1", "0.0.0.0:1"),
            ("a=not-yet b=l:1", "", "0.0.0.0:1"),
            // Behind a router that translates addresses.
            ("a=h1:1 b=h2:1", "h9:1", "0.0.0.0:1"),
            ("a=h1:1 a=h1:2 b=h2:1", "h9:1 h9:2", ""),
            ("a=h1:1 b=h2:1", "", "0.0.0.0:1"),
            // All members are on one machine.
            ("a=l:1 b=l:2", "", ""),
            ("a=l:1 b=l:2", "", "0.0.0.0:1"),
        ] {
            assert_eq!(verdict(list, advertised, listen), "ok", "{list}");
        }
    }
}
