//! A singleton in etcd: a key under its holder's lease, which a rival tries to create.

use std::time::Duration;

use tokio::time::{Instant, sleep_until, timeout};

use super::{
    client::ATTEMPT_TIMEOUT,
    grpc::Connection,
    messages::{
        KeepAliveRequest, LEASE_GRANT, LEASE_KEEP_ALIVE, LeaseRequest, LeaseResponse, RANGE, RangeRequest,
        RangeResponse, TXN, TxnRequest, TxnResponse,
    },
};
use crate::durable::{Failure, replicated::singleton::RENEWAL_INTERVAL};

const KEY: &str = "singleton";
const TTL_SECONDS: i64 = 3;
const HOLDER: &[u8] = b"holder";
const RIVAL: &[u8] = b"rival";

/// Creates the key under a new lease, and renews the lease for `time`.
pub(super) async fn hold(member: &Connection, time: Duration) -> Result<(), Failure> {
    let LeaseResponse { id, .. } = member.call(LEASE_GRANT, &LeaseRequest { ttl: TTL_SECONDS }).await?;
    let _: TxnResponse = member.call(TXN, &TxnRequest::create(KEY.into(), HOLDER.into(), id)).await?;
    if take_over(member).await? {
        return Err("the rival got the key while its holder lived".into());
    }
    let (mut renewal, end) = (Instant::now(), Instant::now() + time);
    while renewal <= end {
        sleep_until(renewal).await;
        let LeaseResponse { ttl, .. } = member.call(LEASE_KEEP_ALIVE, &KeepAliveRequest { id }).await?;
        if ttl != TTL_SECONDS {
            return Err(format!("the lease has {ttl} s left after its renewal").into());
        }
        renewal += RENEWAL_INTERVAL;
    }
    sleep_until(end).await;
    Ok(())
}

/// Makes one attempt, and returns whether the rival has the key. Attempts fail while etcd elects a leader.
pub(super) async fn try_take_over(member: &Connection) -> bool {
    matches!(timeout(ATTEMPT_TIMEOUT, take_over(member)).await, Ok(Ok(true)))
}

async fn take_over(member: &Connection) -> Result<bool, Failure> {
    let response: TxnResponse =
        member.call(TXN, &TxnRequest::compare_and_set(KEY.into(), 0, RIVAL.into())).await?;
    if response.succeeded {
        return Ok(true);
    }
    // An earlier attempt may have succeeded after its timeout.
    let response: RangeResponse = member.call(RANGE, &RangeRequest { key: KEY.into() }).await?;
    Ok(response.entries.iter().any(|entry| entry.value == RIVAL))
}
