//! Reads the messages of a request's body.

use axum::body::{Body, Bytes, to_bytes};
use http_body_util::{BodyExt, LengthLimitError};
use prost_reflect::{DynamicMessage, MessageDescriptor};
use tokio::sync::mpsc;
use tokio_stream::Stream;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;

use super::codec::from_json;
use crate::errors::log_request_too_large;

fn too_large(limit: usize) -> Status {
    log_request_too_large();
    Status::resource_exhausted(format!("the request is longer than {limit} bytes"))
}

/// Reads a body that contains a single message. An empty body is an empty message, and whatever
/// follows the message is ignored, as in etcd. `limit` is the maximum length in bytes.
pub(super) async fn only_request(
    descriptor: MessageDescriptor,
    body: Body,
    limit: usize,
) -> Result<DynamicMessage, Status> {
    let body = to_bytes(body, limit).await.map_err(|error| {
        let error = error.into_inner();
        if error.is::<LengthLimitError>() {
            too_large(limit)
        } else {
            Status::cancelled(error.to_string())
        }
    })?;
    if body.trim_ascii().is_empty() {
        return Ok(DynamicMessage::new(descriptor));
    }
    let message = from_json(&descriptor, &body).map(|(message, _)| message);
    message.map_err(|error| Status::invalid_argument(error.to_string()))
}

/// Streams the messages in a body as they arrive.
pub(super) async fn requests(
    descriptor: MessageDescriptor,
    mut body: Body,
    limit: usize,
) -> Result<impl Stream<Item = DynamicMessage> + Send + 'static, Status> {
    let mut buffer = Vec::new();
    // Wait for the first message, so that an invalid message can still be answered with an HTTP
    // error status.
    let first = next(&descriptor, &mut body, &mut buffer, limit).await?;
    let (messages, stream) = mpsc::channel(1);
    tokio::spawn(async move {
        let mut message = first;
        while let Some(sent) = message {
            if messages.send(sent).await.is_err() {
                return;
            }
            message = tokio::select! {
                message = next(&descriptor, &mut body, &mut buffer, limit) => match message {
                    Ok(message) => message,
                    Err(error) => {
                        tracing::debug!("a stream of JSON requests ended: {error}");
                        None
                    }
                },
                () = messages.closed() => None,
            };
        }
    });
    Ok(ReceiverStream::new(stream))
}

/// Returns the next message, or `None` at the end of the body.
async fn next(
    descriptor: &MessageDescriptor,
    body: &mut Body,
    buffer: &mut Vec<u8>,
    limit: usize,
) -> Result<Option<DynamicMessage>, Status> {
    loop {
        if !buffer.trim_ascii().is_empty() {
            match from_json(descriptor, buffer) {
                Ok((message, read)) => {
                    buffer.drain(..read);
                    return Ok(Some(message));
                }
                Err(error) if error.is_eof() => {}
                Err(error) => return Err(Status::invalid_argument(error.to_string())),
            }
        }
        if buffer.len() > limit {
            return Err(too_large(limit));
        }
        match body.frame().await {
            Some(Ok(frame)) => buffer.extend(frame.into_data().unwrap_or_else(|_| Bytes::new())),
            Some(Err(error)) => return Err(Status::cancelled(error.to_string())),
            None if buffer.trim_ascii().is_empty() => return Ok(None),
            None => return Err(Status::invalid_argument("the last message is not complete")),
        }
    }
}
