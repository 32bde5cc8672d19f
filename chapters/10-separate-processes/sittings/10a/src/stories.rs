//! Stories: tests that print what happens.

use raft_kernel::{Message, MessageBody};

use super::{Result, wire};

#[test]
fn a_message_as_bytes() -> Result<()> {
    let message = Message {
        from: 1,
        to: 2,
        term: 3,
        body: MessageBody::HeartbeatResponse { read: None },
    };
    let bytes = wire::encode(&message)?;
    println!("{:?}", &bytes[..24]);
    assert_eq!(wire::decode::<Message>(&bytes)?, message);
    assert!(wire::decode::<Message>(&bytes[..24]).is_err());
    Ok(())
}
