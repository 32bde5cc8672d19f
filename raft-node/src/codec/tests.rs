use std::collections::BTreeMap;
use std::net::IpAddr;

use bytes::Bytes;
use proptest::prelude::*;
use proptest::sample::Index;
use serde::Deserialize;

use super::*;

#[derive(Debug, PartialEq, Serialize, Deserialize)]
enum Variant {
    Unit,
    Newtype(Bytes),
    Tuple(u8, ()),
    Struct { name: String },
}

type Plain = (
    (bool, char, i8, i16, i32, i64, i128, u16, u64, u128),
    (IpAddr, std::time::Duration),
    BTreeMap<String, Option<Vec<u32>>>,
);
type Value = (Plain, Vec<Variant>);

proptest! {
    #[test]
    fn a_stream_is_read_like_a_slice_even_if_it_is_damaged(
        plain: Plain, name: String, length in 0..20_000_usize, at: Index, byte: u8,
    ) {
        let long = Variant::Newtype((0..251).cycle().take(length).collect());
        let variants = vec![Variant::Unit, Variant::Tuple(byte, ()), Variant::Struct { name }, long];
        let (value, mut bytes) = ((plain, variants), Vec::new());
        write(&value, &mut bytes)?;
        prop_assert_eq!(read::<Value>(&mut &bytes[..])?, value);
        let at = at.index(bytes.len() - length);
        bytes[at] = byte;
        let mut rest = &bytes[..];
        let streamed = read::<Value>(&mut rest).ok().filter(|_| rest.is_empty());
        prop_assert_eq!(streamed, decode(&bytes).ok());
    }
}

#[test]
fn a_length_beyond_the_stream_is_an_error() {
    let bytes = b"too long, and then some bytes";
    assert!(read::<String>(&mut &bytes[..]).is_err());
    assert!(read::<Bytes>(&mut &bytes[..]).is_err());
    assert!(read::<Vec<u64>>(&mut &bytes[..]).is_err());
}
