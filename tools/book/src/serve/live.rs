//! Reloading the page in the browser after a build.
//!
//! Each build has a unique name. The server adds a script to every page, along with the name of the
//! build that produced the page. When the server's event stream announces a different name, the
//! script reloads the page.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::{Instant, SystemTime, UNIX_EPOCH};

use axum::body::{self, Body};
use axum::extract::Request;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::sse::{Event, KeepAlive, Sse};
use axum::response::{Html, IntoResponse, Response};
use futures_util::stream::{self, Stream};
use percent_encoding::percent_decode_str;
use tokio::sync::{Mutex, watch};
use tower_http::services::{ServeDir, ServeFile};

use super::builder::Builder;

/// The event stream's path. No page has a path that begins with underscores.
pub(super) const PATH: &str = "/__builds";

/// The maximum size of a page.
const MAX_PAGE_BYTES: usize = 64 << 20;

/// The name of the latest build, for all listeners.
#[derive(Clone)]
pub(super) struct Builds {
    latest: Arc<watch::Sender<String>>,
    started: Instant,
}

impl Builds {
    pub(super) fn new() -> Self {
        // Names must differ after a restart. Otherwise, a page from before the restart would not
        // notice the new server's first build.
        let now = SystemTime::now().duration_since(UNIX_EPOCH);
        let name = format!("{}-0", now.unwrap_or_default().as_nanos());
        Self {
            latest: Arc::new(watch::Sender::new(name)),
            started: Instant::now(),
        }
    }

    pub(super) fn announce(&self) {
        let since = self.started.elapsed().as_nanos();
        self.latest.send_modify(|name| {
            let server = name.split('-').next().unwrap_or_default();
            *name = format!("{server}-{since}");
        });
    }
}

#[derive(Clone)]
pub(super) struct State {
    pub(super) builds: Builds,
    pub(super) builder: Arc<Mutex<Builder>>,
}

/// Sends the name of the latest build now and after every build.
pub(super) async fn stream(
    axum::extract::State(builds): axum::extract::State<Builds>,
) -> Sse<impl Stream<Item = Result<Event, Infallible>>> {
    let mut latest = builds.latest.subscribe();
    latest.mark_changed();
    let events = stream::unfold(latest, |mut latest| async move {
        latest.changed().await.ok()?;
        let name = latest.borrow_and_update().clone();
        Some((Ok(Event::default().data(name)), latest))
    });
    Sse::new(events).keep_alive(KeepAlive::default())
}

/// Brings the requested file up to date, serves it, and adds the script to pages.
pub(super) async fn file(
    axum::extract::State(state): axum::extract::State<State>,
    mut request: Request,
) -> Response {
    // The reload script can only be added to a complete page. So always respond with the whole
    // file, never with a byte range or with `304 Not Modified`.
    for conditional in [
        header::RANGE,
        header::IF_MODIFIED_SINCE,
        header::IF_NONE_MATCH,
    ] {
        request.headers_mut().remove(conditional);
    }
    let mut builder = state.builder.lock().await;
    let build = state.builds.latest.borrow().clone();
    let path = percent_decode_str(request.uri().path()).decode_utf8_lossy();
    let Some(folder) = tokio::task::block_in_place(|| builder.folder_for(&path)) else {
        let page = "<!DOCTYPE html><p>The book cannot be built. The terminal says why.</p>";
        return add_script(
            (StatusCode::INTERNAL_SERVER_ERROR, Html(page)).into_response(),
            &build,
        )
        .await;
    };
    let not_found = ServeFile::new(folder.join("404.html"));
    let mut files = ServeDir::new(folder).not_found_service(not_found);
    let Ok(response) = files.try_call(request).await else {
        return StatusCode::INTERNAL_SERVER_ERROR.into_response();
    };
    let mut response = response.into_response();
    response
        .headers_mut()
        .insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    let is_page = response
        .headers()
        .get(header::CONTENT_TYPE)
        .and_then(|kind| kind.to_str().ok())
        .is_some_and(|kind| kind.starts_with("text/html"));
    if is_page {
        add_script(response, &build).await
    } else {
        response
    }
}

async fn add_script(response: Response, build: &str) -> Response {
    let (mut parts, content) = response.into_parts();
    let Ok(content) = body::to_bytes(content, MAX_PAGE_BYTES).await else {
        return StatusCode::INTERNAL_SERVER_ERROR.into_response();
    };
    let mut page = content.to_vec();
    // The response to a HEAD request has no body.
    if !page.is_empty() {
        page.extend_from_slice(script(build).as_bytes());
    }
    parts.headers.remove(header::CONTENT_LENGTH);
    parts.headers.remove(header::LAST_MODIFIED);
    parts.headers.insert(
        header::CONTENT_TYPE,
        HeaderValue::from_static("text/html; charset=utf-8"),
    );
    Response::from_parts(parts, Body::from(page))
}

/// A browser opens only six connections to a server, so a hidden tab closes its event stream.
fn script(build: &str) -> String {
    format!(
        r#"<script>{{
let events;
const listen = () => {{
    events?.close();
    if (document.hidden) return;
    events = new EventSource("{PATH}");
    events.onmessage = (event) => {{ if (event.data !== "{build}") location.reload(); }};
}};
document.addEventListener("visibilitychange", listen);
listen();
}}</script>
"#
    )
}
