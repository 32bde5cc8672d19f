//! Keeps out a web page that has pointed its own host name at a member (DNS rebinding).
//!
//! To the browser, such a page has the member's origin. Only the name in `Host` gives it away.

use std::net::IpAddr;

use axum::http::header::{HOST, ORIGIN, VIA};
use axum::http::uri::Authority;
use axum::http::{HeaderMap, Request, Uri};

pub(super) const FOREIGN: &str = "a web page under this host name may not call the API. If the \
    page is yours, list its name in --host-whitelist, or let its proxy send the header Via";

/// Marks a request that has come without TLS to a listener at a loopback address.
#[derive(Clone)]
pub(crate) struct PlainLoopback;

/// The host and the port that a request is for. HTTP/2 has them in the URI.
pub(super) fn host<'r>(uri: &'r Uri, headers: &'r HeaderMap) -> Option<&'r [u8]> {
    match headers.get(HOST) {
        Some(host) => Some(host.as_bytes()),
        None => Some(uri.authority()?.as_str().as_bytes()),
    }
}

/// The names under which a page may call a member.
#[derive(Default)]
pub(crate) struct AllowedHosts {
    names: Vec<String>,
    /// Whether the operator has listed names, so that all listeners check them.
    is_explicit: bool,
}

impl AllowedHosts {
    pub(crate) fn new<'a>(
        own_urls: impl Iterator<Item = &'a String>,
        mut listed: Vec<String>,
    ) -> Self {
        listed.retain(|it| !it.trim().is_empty());
        let is_explicit = !listed.is_empty();
        let name = |url: &str| Some(url.trim().parse::<Uri>().ok()?.host()?.to_ascii_lowercase());
        let mut names: Vec<_> = own_urls.filter_map(|it| name(it)).collect();
        names.extend(
            listed
                .iter()
                .map(|it| name(it).unwrap_or_else(|| it.trim().to_owned())),
        );
        AllowedHosts { names, is_explicit }
    }

    /// Whether a browser has sent this request for a page under another name.
    pub(super) fn is_foreign<B>(&self, request: &Request<B>) -> bool {
        // A page can neither remove the first header nor set the others. Browsers send
        // `Sec-Fetch-Site` over HTTPS and to `localhost`, and speak HTTP/2 only over HTTPS.
        let headers = request.headers();
        let is_from_plain_page = headers.contains_key(ORIGIN)
            && !headers.contains_key("sec-fetch-site")
            && !headers.contains_key(VIA);
        is_from_plain_page
            && (self.is_explicit || request.extensions().get::<PlainLoopback>().is_some())
            && !self.names.iter().any(|it| it == "*")
            && host(request.uri(), headers).is_some_and(|it| !self.allows(it))
    }

    fn allows(&self, host: &[u8]) -> bool {
        Authority::try_from(host).is_ok_and(|authority| {
            let name = authority.host().to_ascii_lowercase();
            name.trim_matches(['[', ']']).parse::<IpAddr>().is_ok()
                || name.rsplit('.').next() == Some("localhost")
                || self.names.contains(&name)
        })
    }
}
