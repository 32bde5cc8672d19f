//! Addresses from users and from other nodes.

/// Checks an address, which may be written as a URL, and returns it in the form `HOST:PORT`.
pub fn address(text: &str) -> Result<String, String> {
    let plain = text.strip_prefix("http://").unwrap_or(text);
    let plain = plain.strip_suffix('/').unwrap_or(plain);
    let is_host = |host: &str| !host.is_empty() && host.bytes().all(is_in_host);
    match plain.rsplit_once(':') {
        Some((host, port)) if is_host(host) && port.parse::<u16>().is_ok() => Ok(plain.to_owned()),
        _ => Err("an address is HOST:PORT, for example 127.0.0.1:8001".to_owned()),
    }
}

/// Whether a byte is allowed in a name such as `node1.example`, or in an address such as `[::1]`.
fn is_in_host(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || b".-_[]:%".contains(&byte)
}

/// Whether this is a wildcard address, which makes a server listen on all addresses of its machine.
/// Other machines cannot connect to the wildcard address itself.
pub fn is_every_address(address: &str) -> bool {
    address.starts_with("0.0.0.0:") || address.starts_with("[::]:")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_may_be_a_url() {
        for text in [
            "a.example:80",
            "http://a.example:80",
            "http://a.example:80/",
        ] {
            assert_eq!(address(text), Ok("a.example:80".to_owned()));
        }
        assert!(address("[::1]:8001").is_ok());
        for other in [
            "",
            "8001",
            ":8001",
            "a",
            "a:",
            "a:65536",
            "https://a:1",
            "a b:1",
            "\u{1b}[2J:1",
        ] {
            assert!(address(other).is_err(), "{other:?}");
        }
    }
}
