//! Encodes the messages of gRPC streams where `tonic` does not do it, or keeps too much memory.

use std::pin::Pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll};

use bytes::{BufMut, Bytes};
use prost::Message;
use tokio_stream::{Stream, StreamExt};
use tonic::body::Body;
use tonic::codec::{EncodeBody, SingleMessageCompressionOverride};
use tonic::{Response, Status, Streaming};
use tonic_prost::{ProstDecoder, ProstEncoder};

/// The answers to a request.
pub(super) type BoxStream<T> = Pin<Box<dyn Stream<Item = Result<T, Status>> + Send>>;

/// Encodes a message with its prefix: 0 for "not compressed", and its length.
pub(crate) fn frame(message: &impl Message) -> Bytes {
    let mut frame = vec![0];
    // The limits on requests are far below 4 GiB.
    frame.put_u32(u32::try_from(message.encoded_len()).unwrap_or(u32::MAX));
    frame.extend(message.encode_to_vec());
    frame.into()
}

/// Turns checked requests back into what a service expects.
pub(super) fn requests<T: Message + Default + 'static>(
    requests: impl Stream<Item = Result<T, Status>> + Send + 'static,
) -> Streaming<T> {
    let frames = requests.map(|request| request.map(|it| hyper::body::Frame::data(frame(&it))));
    let body = http_body_util::StreamBody::new(frames);
    Streaming::new_request(ProstDecoder::default(), body, None, None)
}

/// Creates a new body for the remaining answers of a stream.
///
/// A body of `tonic` keeps a buffer for its largest message as long as it lives, and a watch may live
/// for months. So the [`Gate`](super::gate::Gate) replaces the body after a large message.
#[derive(Clone)]
pub(super) struct NextBody(pub(super) Arc<dyn Fn() -> Body + Send + Sync>);

/// `tonic` passes on a frame of this many bytes at once, so the body then holds nothing unsent.
pub(super) const LARGE_FRAME: usize = 32 << 10;

/// Adds a [`NextBody`] to the extensions of a response.
pub(super) fn with_next_body<T: Message + 'static>(
    response: Response<BoxStream<T>>,
) -> Response<BoxStream<T>> {
    let (metadata, answers, mut extensions) = response.into_parts();
    let answers = Arc::new(Mutex::new(answers));
    let first = Box::pin(Shared(Arc::clone(&answers)));
    extensions.insert(NextBody(Arc::new(move || {
        let (encoder, rest) = (
            ProstEncoder::new(<_>::default()),
            Shared(Arc::clone(&answers)),
        );
        let plain = SingleMessageCompressionOverride::Disable;
        Body::new(EncodeBody::new_server(encoder, rest, None, plain, None))
    })));
    Response::from_parts(metadata, first, extensions)
}

struct Shared<T>(Arc<Mutex<BoxStream<T>>>);

impl<T> Stream for Shared<T> {
    type Item = Result<T, Status>;

    fn poll_next(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let mut answers = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        answers.as_mut().poll_next(context)
    }
}
