//! Unary gRPC calls on one HTTP/2 connection.

use std::net::SocketAddr;

use bytes::{BufMut, Bytes};
use h2::client::{Builder, SendRequest};
use http::{HeaderMap, Request, Uri, uri::Authority};
use prost::Message;
use tokio::net::TcpStream;

use crate::durable::Failure;

/// Each message follows a flag for compression, and its length.
const PREFIX_BYTES: usize = 5;
/// So large that flow control never delays a response.
const WINDOW_BYTES: u32 = 4 << 20;

/// Its clones share the connection.
#[derive(Clone, Debug)]
pub(super) struct Connection {
    authority: Authority,
    requests: SendRequest<Bytes>,
}

impl Connection {
    pub(super) async fn open(address: SocketAddr) -> Result<Connection, Failure> {
        let socket = TcpStream::connect(address).await?;
        socket.set_nodelay(true)?;
        let handshake = Builder::new().initial_connection_window_size(WINDOW_BYTES).handshake(socket);
        let (requests, connection) = handshake.await?;
        // Its error reaches the calls.
        tokio::spawn(connection);
        Ok(Connection { authority: address.to_string().parse()?, requests })
    }

    pub(super) async fn call<R: Message + Default>(
        &self,
        method: &'static str,
        message: &impl Message,
    ) -> Result<R, Failure> {
        let uri = Uri::builder().scheme("http").authority(self.authority.clone()).path_and_query(method);
        let head =
            Request::post(uri.build()?).header("content-type", "application/grpc").header("te", "trailers");
        let (response, mut stream) =
            self.requests.clone().ready().await?.send_request(head.body(())?, false)?;
        stream.send_data(frame(message)?, true)?;

        let (head, mut body) = response.await?.into_parts();
        let mut bytes = Vec::new();
        while let Some(chunk) = body.data().await.transpose()? {
            body.flow_control().release_capacity(chunk.len())?;
            bytes.extend_from_slice(&chunk);
        }
        // A response without a message has its status in the head.
        check_status(&body.trailers().await?.unwrap_or(head.headers))?;
        Ok(R::decode(bytes.get(PREFIX_BYTES..).ok_or("the response has no message")?)?)
    }
}

fn frame(message: &impl Message) -> Result<Bytes, Failure> {
    let length = message.encoded_len();
    let mut bytes = Vec::with_capacity(PREFIX_BYTES + length);
    bytes.put_u8(0);
    bytes.put_u32(length.try_into()?);
    message.encode(&mut bytes)?;
    Ok(bytes.into())
}

fn check_status(headers: &HeaderMap) -> Result<(), String> {
    let header = |name| headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or("none");
    match header("grpc-status") {
        "0" => Ok(()),
        status => Err(format!("gRPC status {status}: {}", header("grpc-message"))),
    }
}
