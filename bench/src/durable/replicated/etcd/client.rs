//! A counter in etcd, whose client knows its revision.

use std::time::{Duration, Instant};

use prost::Message;
use throng_runtime::DEFAULT_CALL_TIMEOUT;
use tokio::time::{sleep, timeout};

use super::{
    grpc::Connection,
    messages::{RANGE, RangeRequest, RangeResponse, TXN, TxnRequest, TxnResponse},
};
use crate::durable::{
    Failure,
    counter::{Counter, LARGE_STATE_BYTES, STATE_BYTES},
    replicated::load::{Call, Client},
};

/// After this time a request goes to the next member. etcd itself would wait 7 s for a proposal that a failed
/// leader has lost, and a frozen member never answers.
pub(super) const ATTEMPT_TIMEOUT: Duration = Duration::from_millis(250);
const RETRY_INTERVAL: Duration = Duration::from_millis(10);

#[derive(Debug)]
pub(super) struct EtcdClient {
    members: Vec<Connection>,
    /// The member that gets the next request.
    member: usize,
    key: usize,
    count: u64,
    revision: i64,
    attempt_timeout: Duration,
}

impl EtcdClient {
    pub(super) fn new(members: &[Connection], key: usize) -> EtcdClient {
        EtcdClient {
            members: members.to_vec(),
            member: key % members.len(),
            key,
            count: 0,
            revision: 0,
            attempt_timeout: ATTEMPT_TIMEOUT,
        }
    }

    /// Tries the members in turn, for as long as a call of Throng may take.
    async fn request<R: Message + Default>(
        &mut self,
        method: &'static str,
        message: &impl Message,
    ) -> Result<R, Failure> {
        let deadline = Instant::now() + DEFAULT_CALL_TIMEOUT;
        loop {
            let attempt =
                timeout(self.attempt_timeout, self.members[self.member].call(method, message)).await;
            match attempt.unwrap_or_else(|_| Err("timed out".into())) {
                Err(_) if Instant::now() < deadline => self.member = (self.member + 1) % self.members.len(),
                result => return result,
            }
            sleep(RETRY_INTERVAL).await;
        }
    }
}

impl Client for EtcdClient {
    fn key(&self) -> usize {
        self.key
    }

    async fn add(&mut self, call: Call) -> Result<(), Failure> {
        let count = self.count + 1;
        let mut state = vec![7; STATE_BYTES];
        if call == Call::AddToLarge {
            state.resize(LARGE_STATE_BYTES, 7);
            // These writes queue for long, and repeating them would add to etcd's load.
            self.attempt_timeout = DEFAULT_CALL_TIMEOUT;
        }
        state[..size_of::<u64>()].copy_from_slice(&count.to_le_bytes());
        let request = TxnRequest::compare_and_set(Counter::key(self.key), self.revision, state);
        let response: TxnResponse = self.request(TXN, &request).await?;
        if !response.succeeded {
            // Only an earlier attempt can have changed the key.
            return Ok(Counter::verify(self.key, self.read().await?, count)?);
        }
        (self.count, self.revision) = (count, response.header.ok_or("the response has no header")?.revision);
        Ok(())
    }

    async fn read(&mut self) -> Result<u64, Failure> {
        let request = RangeRequest { key: Counter::key(self.key) };
        let response: RangeResponse = self.request(RANGE, &request).await?;
        let entry = response.entries.first().ok_or("the counter is missing")?;
        let count = entry.value.first_chunk().ok_or("the counter is too short")?;
        (self.count, self.revision) = (u64::from_le_bytes(*count), entry.mod_revision);
        Ok(self.count)
    }
}
