//! The stream of a source, its consumer, and the stream of its dead letters.

use std::{error::Error, time::Duration};

use async_nats::jetstream::{
    Context, ErrorCode,
    consumer::{self, AckPolicy, DeliverPolicy},
    context::{ConsumerInfoErrorKind, GetStreamErrorKind, RequestError, RequestErrorKind},
    stream::{self, Stream},
};
use throng_flow::BrokerError;
use tokio::time::{sleep, timeout};

use crate::{broker::look_up, errors::is_outage};

/// The limit of a new consumer. It counts the messages of all programs, and those that wait for a retry.
const ACK_PENDING_MAX: i64 = 100_000;
/// The longest wait for a stream that the server is still creating.
const STREAM_START_TIMEOUT: Duration = Duration::from_secs(5);
const STREAM_PROBE_INTERVAL: Duration = Duration::from_millis(20);

/// The names of a stream and of one of its consumers.
#[derive(Clone, Debug)]
pub(crate) struct Names {
    pub(crate) stream: String,
    pub(crate) consumer: String,
}

impl Names {
    pub(crate) fn check(&self) -> Result<(), BrokerError> {
        let is_invalid =
            |letter: char| letter.is_whitespace() || letter.is_control() || ".*>/\\".contains(letter);
        if self.dead_letter_stream().len() > 255 {
            return Err(BrokerError::Invalid(
                "the stream name and the consumer name together exceed the limit of 249 bytes".into(),
            ));
        }
        match [&self.stream, &self.consumer]
            .into_iter()
            .find(|name| name.is_empty() || name.contains(is_invalid))
        {
            Some(name) => Err(BrokerError::Invalid(format!(
                "{name:?} is not a valid stream or consumer name; use letters, digits, `-` and `_`"
            ))),
            None => Ok(()),
        }
    }

    pub(crate) fn dead_letter_subject(&self) -> String {
        format!("dead.{}.{}", self.stream, self.consumer)
    }

    fn dead_letter_stream(&self) -> String {
        format!("{}-{}-dead", self.stream, self.consumer)
    }
}

/// Creates what is missing, and returns the stream and the consumer. The stream is created only if it has
/// `subjects`, and the consumer only with `new_consumer`.
pub(crate) async fn prepare(
    jetstream: &Context,
    names: &Names,
    subjects: &[String],
    new_consumer: Option<consumer::Config>,
) -> Result<(Stream, consumer::Info), BrokerError> {
    let stream = match find(jetstream, &names.stream).await? {
        Some(stream) => stream,
        None if subjects.is_empty() => {
            return Err(BrokerError::NotFound(format!(
                "NATS has no stream `{}`; check the name and the account, or let `create_stream` create it",
                names.stream
            )));
        }
        None => {
            // A work queue removes each message when it is acknowledged, so it does not fill the disk.
            let retention = stream::RetentionPolicy::WorkQueue;
            let (name, subjects) = (names.stream.clone(), subjects.to_vec());
            create(jetstream, stream::Config { name, subjects, retention, ..Default::default() }).await?
        }
    };
    prepare_dead_letters(jetstream, names, stream.cached_info().config.num_replicas).await?;
    let consumer = find_or_create_consumer(jetstream, &stream, names, new_consumer).await?;
    if let Some(reason) = unsuitable(&consumer.config) {
        return Err(BrokerError::Refused(format!(
            "the consumer `{}` {reason}; change it, or choose another name",
            names.consumer
        )));
    }
    Ok((stream, consumer))
}

async fn prepare_dead_letters(
    jetstream: &Context,
    names: &Names,
    num_replicas: usize,
) -> Result<(), BrokerError> {
    let name = names.dead_letter_stream();
    let Some(stream) = find(jetstream, &name).await? else {
        let subjects = vec![names.dead_letter_subject()];
        create(jetstream, stream::Config { name, subjects, num_replicas, ..Default::default() }).await?;
        return Ok(());
    };
    let info = stream.cached_info();
    let fault = if info.config.no_ack {
        "has `no_ack`, so it would confirm none"
    } else if info.config.retention == stream::RetentionPolicy::Interest && info.state.consumer_count == 0 {
        "has the retention `interest` and no consumer, so it would drop them"
    } else {
        return Ok(());
    };
    Err(BrokerError::Refused(format!("the stream `{name}` for dead letters {fault}; change or delete it")))
}

async fn find(jetstream: &Context, name: &str) -> Result<Option<Stream>, BrokerError> {
    let error = match look_up(|| jetstream.get_stream(name)).await {
        Ok(stream) => return Ok(Some(stream)),
        Err(error) => error,
    };
    let request_error = error.source().and_then(|cause| cause.downcast_ref::<RequestError>());
    let has_timed_out = request_error.is_some_and(|error| error.kind() == RequestErrorKind::TimedOut);
    let unavailable = BrokerError::Unavailable(format!("the stream `{name}` is not available: {error}"));
    match error.kind() {
        GetStreamErrorKind::JetStream(answer) if answer.error_code() == ErrorCode::STREAM_NOT_FOUND => {
            Ok(None)
        }
        GetStreamErrorKind::JetStream(answer) if is_outage(&answer) => Err(unavailable),
        _ if has_timed_out => Err(unavailable),
        _ => Err(BrokerError::Refused(format!(
            "cannot read the stream `{name}`: {error}; check that JetStream is enabled, and that the user may use it"
        ))),
    }
}

/// Creates a stream, or returns the one that another program has created since it was looked up.
async fn create(jetstream: &Context, config: stream::Config) -> Result<Stream, BrokerError> {
    let name = config.name.clone();
    // `wait_until_started` probes the stream with a direct get.
    let config = stream::Config { allow_direct: lists_unfinished_streams(jetstream), ..config };
    let error = match jetstream.create_stream(config).await {
        Ok(stream) => return Ok(stream),
        Err(error) => error,
    };
    // The error code does not identify a lost race: NATS can report it as an overlap of subjects.
    let found = find(jetstream, &name).await.ok().flatten();
    found.ok_or_else(|| BrokerError::Refused(format!("cannot create the stream `{name}`: {error}")))
}

/// Whether the server lists a new stream before that stream can send. A consumer that is created in between
/// delivers nothing until the server restarts.
fn lists_unfinished_streams(jetstream: &Context) -> bool {
    !jetstream.client().is_server_compatible(2, 9, 15)
}

/// Waits until the stream answers an empty direct get, which shows that it can send.
async fn wait_until_started(jetstream: &Context, stream: &stream::Config) {
    if !lists_unfinished_streams(jetstream) || !stream.allow_direct {
        return;
    }
    let (client, subject) = (jetstream.client(), format!("$JS.API.DIRECT.GET.{}", stream.name));
    let answered = async {
        while client.request(subject.clone(), "".into()).await.is_err() {
            sleep(STREAM_PROBE_INTERVAL).await;
        }
    };
    // A timeout is not an error: a user without the permission for direct gets never receives an answer.
    let _ = timeout(STREAM_START_TIMEOUT, answered).await;
}

async fn find_or_create_consumer(
    jetstream: &Context,
    stream: &Stream,
    names: &Names,
    config: Option<consumer::Config>,
) -> Result<consumer::Info, BrokerError> {
    let describe = |error: &dyn Error| format!("cannot use the consumer `{}`: {error}", names.consumer);
    let error = match look_up(|| stream.consumer_info(&names.consumer)).await {
        Ok(info) => return Ok(info),
        Err(error) => error,
    };
    match error.kind() {
        ConsumerInfoErrorKind::NotFound => {}
        ConsumerInfoErrorKind::JetStream(answer) if !is_outage(&answer) => {
            return Err(BrokerError::Refused(describe(&error)));
        }
        _ => return Err(BrokerError::Unavailable(describe(&error))),
    }
    let Some(config) = config else {
        return Err(BrokerError::NotFound(format!(
            "the consumer `{}` was deleted, and had settings that Throng has not made; create it again with the \
             tools of NATS",
            names.consumer
        )));
    };
    let config = consumer::Config {
        durable_name: Some(names.consumer.clone()),
        ack_policy: AckPolicy::Explicit,
        max_deliver: -1,
        max_ack_pending: ACK_PENDING_MAX,
        ..config
    };
    wait_until_started(jetstream, &stream.cached_info().config).await;
    let error = match stream.create_consumer(config).await {
        Ok(created) => return Ok(created.cached_info().clone()),
        Err(error) => error,
    };
    // Another program may have created the consumer since it was looked up.
    stream.consumer_info(&names.consumer).await.map_err(|_| BrokerError::Refused(describe(&error)))
}

/// Whether Throng has created this consumer, and a new one would get the same messages. NATS 2.9 has no
/// metadata, so the unusual limit is the mark.
pub(crate) fn is_own_consumer(config: &consumer::Config) -> bool {
    let takes_all = config.filter_subject.is_empty() && config.deliver_policy == DeliverPolicy::All;
    takes_all && config.max_ack_pending == ACK_PENDING_MAX
}

/// Why a consumer with these settings could lose messages, or cannot be pulled from.
fn unsuitable(config: &consumer::Config) -> Option<&'static str> {
    let faults = [
        (config.deliver_subject.is_some(), "is a push consumer, but has to be a pull consumer"),
        (config.ack_policy != AckPolicy::Explicit, "needs `ack_policy` set to `explicit`"),
        (
            config.max_deliver > 0,
            "needs `max_deliver` set to -1, or NATS may stop delivering a message before it becomes a dead \
             letter",
        ),
        (
            config.durable_name.is_none(),
            "is ephemeral, so NATS deletes it with its position while the source is disconnected",
        ),
        (config.headers_only, "delivers no bodies, because of `headers_only`"),
    ];
    faults.into_iter().find_map(|(is_present, reason)| is_present.then_some(reason))
}
