//! Converts messages between JSON, memory and gRPC, using their descriptors.

use prost::Message;
use prost_reflect::{DeserializeOptions, DynamicMessage, MessageDescriptor, SerializeOptions};
use tonic::Status;
use tonic::codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};

/// The gRPC codec of a method. The field describes the method's response type.
pub(super) struct Dynamic(pub(super) MessageDescriptor);

impl Codec for Dynamic {
    type Encode = DynamicMessage;
    type Decode = DynamicMessage;
    type Encoder = Writer;
    type Decoder = Dynamic;

    fn encoder(&mut self) -> Writer {
        Writer
    }

    fn decoder(&mut self) -> Dynamic {
        Dynamic(self.0.clone())
    }
}

/// Encodes requests.
pub(super) struct Writer;

impl Encoder for Writer {
    type Item = DynamicMessage;
    type Error = Status;

    fn encode(&mut self, message: DynamicMessage, to: &mut EncodeBuf<'_>) -> Result<(), Status> {
        let encoded = message.encode(to);
        encoded.map_err(|error| Status::internal(error.to_string()))
    }
}

impl Decoder for Dynamic {
    type Item = DynamicMessage;
    type Error = Status;

    fn decode(&mut self, from: &mut DecodeBuf<'_>) -> Result<Option<DynamicMessage>, Status> {
        let message = DynamicMessage::decode(self.0.clone(), from);
        message
            .map(Some)
            .map_err(|error| Status::internal(error.to_string()))
    }
}

/// Reads the next message. Field names may be as in the `.proto` files or in camel case, and
/// integers may be numbers or strings.
pub(super) fn from_json(
    descriptor: MessageDescriptor,
    from: &mut serde_json::Deserializer<serde_json::de::SliceRead<'_>>,
) -> Result<DynamicMessage, serde_json::Error> {
    let options = DeserializeOptions::new().deny_unknown_fields(true);
    DynamicMessage::deserialize_with_options(descriptor, from, &options)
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
