//! Calls to a durable process.

use std::{fmt, hash::Hasher, sync::Arc, time::Duration};

use serde::{Serialize, de::DeserializeOwned};
use siphasher::sip::SipHasher13;
use throng_codec::{Canonical, stored};
use throng_runtime::{CallError, DEFAULT_CALL_TIMEOUT, Handler, PendingReply};

use super::{reply::TypedCaller, via::DurableVia};
use crate::{
    distribution::Outgoing,
    format::SparseFingerprint,
    process::{Call, CallTrace, Idempotency, Payload, Request, Step, enqueue},
    server::DurableMessage,
    store::Rank,
};

const IDEMPOTENCY_KEY_BYTES_MAX: usize = 256;
/// The longest timeout. The record keeps a reply for as long as its call may be retried.
const TIMEOUT_MAX: Duration = Duration::from_secs(365 * 86_400);
/// A route ends its calls at their deadlines, with the cause. Their own timers matter only if the router is
/// stuck.
const ROUTER_DELAY_MAX: Duration = Duration::from_secs(1);

/// A call to a durable process that has not been sent: await it, or [`send`](DurableCall::send) it.
///
/// `Ok` means that the handler ran once, and that its changes are saved.
///
/// # Errors
///
/// | [`CallError`] | cause | effect |
/// |---|---|---|
/// | `NoProcess` | the [`Durable`](crate::Durable) does not run, or no node hosts it | none |
/// | `Overloaded` | it could not be answered within its timeout, or a limit of the [options](crate::DurableOptions) | none |
/// | `NotAccepted` | the key or the message cannot be encoded; the key's node lacks the method, or cannot decode the arguments; the idempotency key is invalid, in use, or belongs to other arguments | none |
/// | `CallingSelf` | the process called its own key | none |
/// | `ReplyDropped` | a deferred reply was never sent, or a repeat's reply was too large to be stored | the handler's changes are saved |
/// | `Exited` | the handler or `init` failed, or the store did; the reason has the [`DurableError`](crate::DurableError) or [`StoreError`](crate::StoreError) | none if the handler failed; otherwise unknown |
/// | `Exited` | this node cannot decode the reply, as the reason says | the handler's changes are saved |
/// | `Timeout` | no reply came in time | unknown |
///
/// Repeat a call with an unknown effect under the same [idempotency key](DurableCall::idempotency_key).
#[must_use = "a call does nothing until it is awaited or sent"]
pub struct DurableCall<S, M> {
    to: DurableVia<S>,
    pub(crate) message: M,
    timeout: Duration,
    idempotency_key: Option<(String, Fingerprinter<M>)>,
}

/// A pointer, so that the encoders of fingerprints are compiled only for messages that are sent with a key.
type Fingerprinter<M> = fn(String, &M) -> Result<Idempotency, Arc<str>>;

impl<S: Handler<M>, M: DurableMessage> DurableCall<S, M> {
    pub(crate) fn new(to: DurableVia<S>, message: M) -> Self {
        DurableCall { to, message, timeout: DEFAULT_CALL_TIMEOUT, idempotency_key: None }
    }

    /// Sets the timeout, which includes all retries. It is at most a year.
    pub fn timeout(self, timeout: Duration) -> Self {
        DurableCall { timeout: timeout.min(TIMEOUT_MAX), ..self }
    }

    /// Lets the call take effect once, however often it is made: a repeat gets the stored reply.
    ///
    /// The key has 1 to 256 bytes, and counts for this process alone. It is kept for
    /// [24 hours](crate::DurableOptions::keep_replies_for). A repeat with other arguments fails.
    pub fn idempotency_key(self, key: impl Into<String>) -> Self {
        DurableCall { idempotency_key: Some((key.into(), idempotency::<M>)), ..self }
    }

    /// Sends the message now; the reply is awaited separately. The timeout starts here.
    ///
    /// # Cancel safety
    ///
    /// Dropping the result stops waiting: the message is still handled within its timeout.
    pub fn send(self) -> PendingReply<M::Reply> {
        let DurableCall { to, message, timeout, idempotency_key } = self;
        let prepared = match (to.prepare(&message), idempotency_key) {
            (Ok((key, payload)), None) => Ok((key, payload, None)),
            (Ok((key, payload)), Some((text, fingerprinter))) => match fingerprinter(text, &message) {
                Ok(idempotency) => Ok((key, payload, Some(idempotency))),
                Err(reason) => Err(reason),
            },
            (Err(reason), _) => Err(reason),
        };
        send_call(&to, prepared, timeout)
    }
}

impl<S: Handler<M>, M: DurableMessage> IntoFuture for DurableCall<S, M> {
    type Output = Result<M::Reply, CallError>;
    type IntoFuture = PendingReply<M::Reply>;

    fn into_future(self) -> PendingReply<M::Reply> {
        self.send()
    }
}

impl<S, M> fmt::Debug for DurableCall<S, M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("DurableCall")
            .field("to", &self.to)
            .field("timeout", &self.timeout)
            .finish_non_exhaustive()
    }
}

/// A call's key, message and idempotency key, or why the call is not accepted.
pub(crate) type Prepared<'a> = Result<(&'a Arc<str>, Payload, Option<Idempotency>), Arc<str>>;

pub(crate) fn send_call<S, R: DeserializeOwned + Send + 'static>(
    to: &DurableVia<S>,
    prepared: Prepared<'_>,
    timeout: Duration,
) -> PendingReply<R> {
    let target = to.target();
    let (pending, reply_to) = PendingReply::pair(target.clone());
    let (key, payload, idempotency) = match prepared {
        Ok(prepared) => prepared,
        Err(reason) => {
            reply_to.fail(CallError::NotAccepted { target, reason });
            return pending;
        }
    };
    let first_step = if to.namespace.is_distributed() { Step::Route } else { Step::Queue };
    let trace = Arc::new(CallTrace::new(key.clone(), payload.name, first_step));
    let caller = TypedCaller { reply_to, namespace: Arc::downgrade(&to.namespace), trace: trace.clone() };
    let call = to.namespace.tracer.follow_call(Call {
        trace,
        number: 0,
        origin: None,
        payload,
        idempotency,
        rank: Rank::current(),
        timeout,
        deadline: to.namespace.instant() + timeout,
        safe_until: to.namespace.safe_until(timeout),
        is_retry: false,
        unconfirmed: None,
        target,
        caller: Box::new(caller),
    });
    if let Some(host) = to.namespace.host() {
        if let Err((refusal, call)) = host.submit(key, Outgoing::call(call)) {
            call.refuse(to.call_error(refusal));
        }
        return pending.timeout(timeout + ROUTER_DELAY_MAX);
    }
    if let Err((refusal, Request::Call(call))) = enqueue(&to.namespace, key, Request::Call(Box::new(call))) {
        call.answer(Err(to.call_error(refusal)));
    }
    pending.timeout(timeout)
}

/// The fingerprints are stored, so their hash and their input must never change.
fn idempotency<M: DurableMessage>(key: String, message: &M) -> Result<Idempotency, Arc<str>> {
    if key.is_empty() || key.len() > IDEMPOTENCY_KEY_BYTES_MAX {
        let bytes = key.len();
        return Err(format!(
            "invalid idempotency key: expected 1 to {IDEMPOTENCY_KEY_BYTES_MAX} bytes, got {bytes}"
        )
        .into());
    }
    let mut bytes = [M::NAME.as_bytes(), &[0]].concat();
    let arguments = Canonical::new(message);
    stored::encode_plain(&arguments, &mut bytes).map_err(|error| error.to_string())?;
    let fingerprint = fingerprint(bytes, M::NAME.len(), arguments.has_unknown_order());
    let exact = hash("", &Canonical::sorted(message))?;
    let sparse = Canonical::sparse(message);
    let sparse = SparseFingerprint { values: hash(M::NAME, &sparse)?, names: sparse.field_names() };
    Ok(Idempotency { key: key.into(), fingerprint, exact: Some(exact), sparse: Some(Box::new(sparse)) })
}

/// Hashes the arguments item by item, so also those that the first fingerprint takes for equal.
fn hash(prefix: &str, arguments: &impl Serialize) -> Result<u64, String> {
    let mut bytes = prefix.as_bytes().to_vec();
    stored::encode_plain(arguments, &mut bytes).map_err(|error| error.to_string())?;
    Ok(SipHasher13::new().hash(&bytes))
}

/// Hashes the name of a message and its encoded arguments, which follow it in `bytes`.
fn fingerprint(mut bytes: Vec<u8>, name_length: usize, has_unknown_order: bool) -> u64 {
    if has_unknown_order {
        // A true repeat must never be refused. The exact fingerprint tells the other permutations apart.
        bytes[name_length..].sort_unstable();
    }
    let mut hasher = SipHasher13::new();
    hasher.write(&bytes);
    hasher.finish()
}
