//! Turns values into bytes, and sends them as frames: a length, followed by that many bytes.

use std::net::SocketAddr;

use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::Result;

/// The maximum size of an encoded value.
const MAX_BYTES: usize = 1 << 20;

/// Encodes a value. Fails if [`decode`] would refuse it as too large.
pub fn encode(value: &impl Serialize) -> Result<Vec<u8>> {
    let bytes = bincode::serde::encode_to_vec(value, bincode::config::legacy())?;
    if bytes.len() > MAX_BYTES {
        return Err(format!("a value of {} bytes is too large", bytes.len()).into());
    }
    Ok(bytes)
}

/// Decodes a value. The limit also applies to the lengths inside it.
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T> {
    let format = bincode::config::legacy().with_limit::<MAX_BYTES>();
    let (value, _length) = bincode::serde::decode_from_slice(bytes, format)
        .map_err(|_| "cannot decode a value; was it written by a different program?")?;
    Ok(value)
}

/// Opens a connection that sends small frames without delay.
pub async fn connect(address: SocketAddr) -> Result<TcpStream> {
    let stream = TcpStream::connect(address).await?;
    stream.set_nodelay(true)?;
    Ok(stream)
}

/// Sends a value as one frame.
pub async fn write_frame(stream: &mut TcpStream, value: &impl Serialize) -> Result<()> {
    let bytes = encode(value)?;
    let length = u32::try_from(bytes.len())?.to_le_bytes();
    Ok(stream.write_all(&[&length, &bytes[..]].concat()).await?)
}

/// Waits for the next frame, and decodes it.
pub async fn read_frame<T: DeserializeOwned>(stream: &mut TcpStream) -> Result<T> {
    let length = usize::try_from(stream.read_u32_le().await?)?;
    if length > MAX_BYTES {
        return Err(format!("a frame of {length} bytes is too large").into());
    }
    let mut bytes = vec![0; length];
    stream.read_exact(&mut bytes).await?;
    decode(&bytes)
}
