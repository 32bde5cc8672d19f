//! Converts messages between JSON, memory and gRPC, using their descriptors.

use std::pin::Pin;
use std::task::{Context, Poll, ready};

use axum::body::{Body, HttpBody};
use axum::http::HeaderMap;
use bytes::{Buf, Bytes};
use hyper::body::Frame;
use prost::encoding::{DecodeContext, decode_key, skip_field};
use prost_reflect::{
    DeserializeOptions, DynamicMessage, Kind, MessageDescriptor, SerializeOptions,
};
use serde::Deserialize;
use serde_json::{Deserializer, Value};
use tokio::sync::Semaphore;
use tokio_stream::Stream;
use tonic::{Code, Status};

use crate::grpc::answers::Account;

/// An answer of more than this many bytes is converted on a blocking thread. On a worker of the
/// runtime, it would hold up other clients, including those that keep leases alive.
const LARGE: usize = 32 << 10;

/// Limits the concurrent conversions of large answers. Each needs a processor.
static CONVERSIONS: Semaphore = Semaphore::const_new(4);

/// The encoded messages in the body of a gRPC response from this process, whose frames hold whole
/// messages. `tonic`'s decoder would copy them to a buffer, and keep that as long as the stream lives.
pub(super) struct Answers {
    pub(super) body: Body,
    pub(super) unread: Bytes,
}

impl Stream for Answers {
    type Item = Result<Bytes, Status>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        while self.unread.is_empty() {
            let frame = ready!(Pin::new(&mut self.body).poll_frame(context));
            match frame
                .transpose()
                .map_err(|it| Status::from_error(it.into()))?
                .map(Frame::into_data)
            {
                Some(Ok(data)) => self.unread = data,
                Some(Err(frame)) => frame.trailers_ref().map_or(Ok(()), check_status)?,
                None => return Poll::Ready(None),
            }
        }
        let mut frame = std::mem::take(&mut self.unread);
        let length = frame.try_get_u8().and_then(|_| frame.try_get_u32());
        let length = length.ok().filter(|it| *it as usize <= frame.len());
        let length = length.ok_or_else(|| Status::internal("an answer is incomplete"))? as usize;
        // Unlike a split, an empty slice does not keep the frame alive.
        self.unread = frame.slice(length..);
        Poll::Ready(Some(Ok(frame.slice(..length))))
    }
}

/// Returns the failure that the headers or trailers of a gRPC response report, if any.
pub(super) fn check_status(headers: &HeaderMap) -> Result<(), Status> {
    let status = Status::from_header_map(headers);
    status
        .filter(|it| it.code() != Code::Ok)
        .map_or(Ok(()), Err)
}

/// Converts an encoded message of the type `descriptor` to JSON.
pub(super) async fn answer_to_json(
    descriptor: MessageDescriptor,
    answer: Bytes,
    account: Option<Account>,
) -> Result<Vec<u8>, Status> {
    let is_large = answer.len() > LARGE;
    let convert = move || {
        let mut json = Vec::with_capacity(answer.len() / 2 * 3);
        write_json(&descriptor, answer, &mut json).map(|()| json)
    };
    if !is_large {
        return convert();
    }
    let permit = CONVERSIONS.acquire().await;
    let converted = tokio::task::spawn_blocking(move || {
        // The conversion goes on if the client leaves, so it must keep the permit and the memory.
        let _held = (permit, account);
        convert()
    });
    let converted = converted.await;
    converted.map_err(|error| Status::internal(error.to_string()))?
}

/// Appends an encoded message to `json`. A decoded message takes many times its size, so a large one
/// is converted field by field.
fn write_json(
    descriptor: &MessageDescriptor,
    mut message: Bytes,
    json: &mut Vec<u8>,
) -> Result<(), Status> {
    let invalid = |error: prost::DecodeError| Status::internal(error.to_string());
    let convert = |bytes: Bytes| {
        to_json(&DynamicMessage::decode(descriptor.clone(), bytes).map_err(invalid)?)
    };
    if message.len() <= LARGE {
        json.extend(convert(message)?);
        return Ok(());
    }
    json.push(b'{');
    while !message.is_empty() {
        let (number, mut values) = split_field(&mut message).map_err(invalid)?;
        if let Some(field) = descriptor.get_field(number)
            && let Kind::Message(inner) = field.kind()
        {
            separate(json);
            json.extend(format!("\"{}\":", field.name()).bytes());
            json.extend(field.is_list().then_some(b'['));
            while !values.is_empty() {
                decode_key(&mut values).map_err(invalid)?;
                let length = prost::decode_length_delimiter(&mut values).map_err(invalid)?;
                separate(json);
                write_json(&inner, values.split_to(length.min(values.len())), json)?;
            }
            json.extend(field.is_list().then_some(b']'));
        } else if let [b'{', field @ .., b'}'] = &convert(values)?[..]
            && !field.is_empty()
        {
            separate(json);
            json.extend(field);
        }
    }
    json.push(b'}');
    Ok(())
}

/// Adds a comma if `json` ends with a value.
fn separate(json: &mut Vec<u8>) {
    if !matches!(json.last(), Some(b'{' | b'[' | b':')) {
        json.push(b',');
    }
}

/// Removes the first field from `message`. Returns its number and its encoding, which includes all
/// values of a repeated field, because `prost` writes them together.
fn split_field(message: &mut Bytes) -> Result<(u32, Bytes), prost::DecodeError> {
    let mut rest = &message[..];
    let (number, _) = decode_key(&mut &*rest)?;
    while !rest.is_empty() && decode_key(&mut &*rest)?.0 == number {
        let (_, kind) = decode_key(&mut rest)?;
        skip_field(kind, number, &mut rest, DecodeContext::default())?;
    }
    let length = message.len() - rest.len();
    Ok((number, message.split_to(length)))
}

/// Reads the first message in `json`, and returns it with its length in bytes. Field names may be as
/// in the `.proto` files or in camel case, and integers may be numbers or strings. As in etcd,
/// unknown fields and line breaks in base64 are ignored.
pub(super) fn from_json(
    descriptor: &MessageDescriptor,
    json: &[u8],
) -> Result<(DynamicMessage, usize), serde_json::Error> {
    let options = DeserializeOptions::new().deny_unknown_fields(false);
    let mut from = Deserializer::from_slice(json);
    let read = DynamicMessage::deserialize_with_options(descriptor.clone(), &mut from, &options);
    let message = match read {
        // JSON escapes line breaks. Other requests are spared the detour through a `Value`.
        Err(error) if error.is_data() && json.contains(&b'\\') => {
            from = Deserializer::from_slice(json);
            let mut value = Value::deserialize(&mut from)?;
            remove_line_breaks(&Kind::Message(descriptor.clone()), &mut value);
            DynamicMessage::deserialize_with_options(descriptor.clone(), value, &options)?
        }
        read => read?,
    };
    Ok((message, from.into_iter::<Value>().byte_offset()))
}

/// Removes the line breaks from all base64 in `value`. Text, such as a password, keeps them.
fn remove_line_breaks(kind: &Kind, value: &mut Value) {
    match (kind, value) {
        (Kind::Bytes, Value::String(text)) => text.retain(|it| !matches!(it, '\r' | '\n')),
        (_, Value::Array(list)) => list.iter_mut().for_each(|it| remove_line_breaks(kind, it)),
        (Kind::Message(message), Value::Object(fields)) => {
            for (name, value) in fields {
                let field = message.get_field_by_json_name(name);
                if let Some(field) = field.or_else(|| message.get_field_by_name(name)) {
                    remove_line_breaks(&field.kind(), value);
                }
            }
        }
        _ => {}
    }
}

/// Writes a message with the field names of the `.proto` files. Omits fields with default values.
pub(super) fn to_json(message: &DynamicMessage) -> Result<Vec<u8>, Status> {
    let options = SerializeOptions::new().use_proto_field_name(true);
    let mut json = Vec::new();
    let written =
        message.serialize_with_options(&mut serde_json::Serializer::new(&mut json), &options);
    written.map_err(|error| Status::internal(error.to_string()))?;
    Ok(json)
}
