//! Link driver: reads and writes frames, and closes the link after 5 s of silence.

use std::{
    borrow::Cow,
    future::poll_fn,
    io,
    pin::Pin,
    task::{Context, Poll},
    time::Duration,
};

use tokio::{
    io::{AsyncBufRead, AsyncWrite},
    time::{Interval, MissedTickBehavior, interval},
};

use super::{
    batch::Batch,
    connection::{Connection, Stream, describe},
    control::{Control, Ending},
    frame::{Frame, FrameError, PART, PAUSE, PING, RESUME},
    frame_reader::FrameReader,
    outbox::Outbox,
    reassembly::{PartError, Reassembly},
};

/// Reads and writes before other processes may run.
const TURNS_MAX: usize = 8;
/// Bytes that are read before something is written: the longest TLS record, or many short ones.
const READ_BYTES: usize = 16 << 10;
const TICK: Duration = Duration::from_secs(1);
/// Seconds without a byte from the other node, which sends at least one frame in each, after which the link
/// is closed. The membership protocol notices a silent node before; this closes a link that is dead although
/// both nodes are up.
const SILENT_TICKS_MAX: u32 = 5;

/// Why a link was lost.
#[derive(Debug, thiserror::Error)]
pub(crate) enum LinkError {
    #[error("{}", describe(.0))]
    Io(io::Error),
    #[error("timed out waiting for data from the peer")]
    Silent,
    #[error(transparent)]
    Frame(#[from] FrameError),
    #[error(transparent)]
    Part(#[from] PartError),
}

impl From<io::Error> for LinkError {
    fn from(error: io::Error) -> Self {
        Self::Io(error)
    }
}

/// A link that runs.
struct Driver<'a, D> {
    stream: Stream,
    outbox: &'a Outbox,
    control: &'a Control,
    deliver: D,
    ticks: Interval,
    /// Ticks since the last byte arrived.
    silent_ticks: u32,
    received: FrameReader,
    reassembly: Reassembly,
    sending: Batch,
    is_flushed: bool,
    /// This node ends the TLS session.
    is_ending: bool,
    /// This node sends nothing any more.
    is_shut: bool,
    /// The other node sends nothing any more.
    is_peer_shut: bool,
}

/// Runs a link until it is closed in order. Passes each message on, with its kind. Of a message that is too
/// large, it passes on the first [`PART`].
pub(crate) async fn run(
    connection: Connection,
    outbox: &Outbox,
    control: &Control,
    message_bytes_max: usize,
    deliver: impl FnMut(u8, Cow<'_, [u8]>),
) -> Result<(), LinkError> {
    let _open_link = outbox.open_link();
    let mut ticks = interval(TICK);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut driver = Driver {
        stream: connection.into_stream(),
        outbox,
        control,
        deliver,
        ticks,
        silent_ticks: 0,
        received: FrameReader::default(),
        reassembly: Reassembly::new(message_bytes_max),
        sending: Batch::default(),
        is_flushed: true,
        is_ending: false,
        is_shut: false,
        is_peer_shut: false,
    };
    poll_fn(|cx| driver.poll(cx)).await
}

impl<D: FnMut(u8, Cow<'_, [u8]>)> Driver<'_, D> {
    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), LinkError>> {
        self.outbox.register(cx.waker());
        while self.ticks.poll_tick(cx).is_ready() {
            self.tick()?;
        }
        for _ in 0..TURNS_MAX {
            let has_written = match self.write(cx) {
                Ok(has_written) => has_written,
                Err(error) => {
                    // What has arrived is still delivered.
                    while matches!(self.read(cx), Ok(true)) {}
                    return Poll::Ready(Err(error));
                }
            };
            let has_read = self.read(cx)?;
            if self.is_shut && self.is_peer_shut {
                return Poll::Ready(Ok(()));
            }
            if !has_written && !has_read {
                return Poll::Pending;
            }
        }
        cx.waker().wake_by_ref();
        Poll::Pending
    }

    fn tick(&mut self) -> Result<(), LinkError> {
        self.silent_ticks += 1;
        if self.silent_ticks > SILENT_TICKS_MAX {
            return Err(LinkError::Silent);
        }
        self.outbox.send_urgent(PING, &[]);
        Ok(())
    }

    /// Returns whether there was something to do.
    fn write(&mut self, cx: &mut Context<'_>) -> Result<bool, LinkError> {
        if self.is_shut {
            return Ok(false);
        }
        // TLS then begins a record with the next frame.
        if !self.flush(cx)? {
            return Ok(false);
        }
        if self.sending.is_written() {
            self.sending.clear();
            let is_last = match self.control.requested(cx.waker()) {
                None => self.is_peer_shut,
                Some(Ending::Taken) => true,
                Some(Ending::All) => self.outbox.is_empty(),
            };
            // Nothing may follow the end of the TLS session, even if something is sent while that waits for
            // the network.
            self.is_ending |= is_last;
            if self.is_ending {
                self.is_shut = Pin::new(&mut self.stream).poll_shutdown(cx)?.is_ready();
                return Ok(self.is_shut);
            }
            self.outbox.take(&mut self.sending);
        }
        let mut has_written = false;
        while !self.sending.is_written() {
            let stream = Pin::new(&mut self.stream);
            let written = self.sending.write(|slices| match stream.poll_write_vectored(cx, slices) {
                Poll::Ready(Ok(0)) => Err(io::ErrorKind::WriteZero.into()),
                Poll::Ready(written) => written,
                Poll::Pending => Ok(0),
            })?;
            if written == 0 {
                break;
            }
            (has_written, self.is_flushed) = (true, false);
            if !self.flush(cx)? {
                break;
            }
        }
        Ok(has_written)
    }

    /// Returns whether the system has taken everything that was written.
    fn flush(&mut self, cx: &mut Context<'_>) -> Result<bool, LinkError> {
        if !self.is_flushed {
            self.is_flushed = Pin::new(&mut self.stream).poll_flush(cx)?.is_ready();
        }
        Ok(self.is_flushed)
    }

    /// Returns whether something has arrived.
    fn read(&mut self, cx: &mut Context<'_>) -> Result<bool, LinkError> {
        let mut bytes = 0;
        // TLS gives one record at a time, which may be a single small message.
        while !self.is_peer_shut && bytes < READ_BYTES {
            match self.read_record(cx)? {
                Some(record) => bytes += record.max(1),
                None => break,
            }
        }
        Ok(bytes > 0)
    }

    /// Delivers the frames of one TLS record, and returns its length.
    fn read_record(&mut self, cx: &mut Context<'_>) -> Result<Option<usize>, LinkError> {
        let Poll::Ready(received) = Pin::new(&mut self.stream).poll_fill_buf(cx)? else { return Ok(None) };
        let bytes = received.len();
        self.is_peer_shut = bytes == 0;
        self.silent_ticks = 0;
        let mut rest = received;
        while let Some(Frame { kind, message }) = self.received.next(&mut rest)? {
            match kind {
                PART => match self.reassembly.add(message) {
                    Ok(Some(whole)) => (self.deliver)(whole.kind, whole.message.into()),
                    Ok(None) => {}
                    Err(error @ PartError::TooLarge(_)) => {
                        tracing::warn!(%error, "dropped an oversized message from another node");
                        (self.deliver)(PART, message.into());
                    }
                    Err(error) => return Err(error.into()),
                },
                PING => {}
                PAUSE | RESUME => self.outbox.set_paused(kind == PAUSE),
                kind => (self.deliver)(kind, message.into()),
            }
        }
        Pin::new(&mut self.stream).consume(bytes);
        Ok(Some(bytes))
    }
}
