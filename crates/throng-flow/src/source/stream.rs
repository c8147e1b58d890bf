//! Streams as sources.

use std::{
    future::poll_fn,
    marker::PhantomData,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
};

use futures_core::Stream;
use parking_lot::Mutex;

use super::{Source, SourceBatch};
use crate::{
    error::BoxError,
    kind::{Item, SourceKind},
};

/// A stream that outlives the stage that polls it; `None` after its end.
pub(crate) struct SharedStream<S>(Arc<Mutex<Option<Pin<Box<S>>>>>);

impl<S: Stream> SharedStream<S> {
    pub(crate) fn new(stream: S) -> Self {
        Self(Arc::new(Mutex::new(Some(Box::pin(stream)))))
    }

    /// Takes the items that are ready.
    fn poll_fetch<O>(&self, batch: &mut SourceBatch<S::Item, O>, cx: &mut Context<'_>) -> Poll<()> {
        let mut stream = self.0.lock();
        while let Some(running) = stream.as_mut().filter(|_| batch.room() > 0) {
            match running.as_mut().poll_next(cx) {
                Poll::Ready(Some(item)) => batch.items.push(item),
                Poll::Ready(None) => *stream = None,
                Poll::Pending if batch.items.is_empty() => return Poll::Pending,
                Poll::Pending => break,
            }
        }
        batch.is_last = stream.is_none();
        Poll::Ready(())
    }
}

impl<S> Clone for SharedStream<S> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

pub(crate) struct StreamSource<S, O> {
    open: Arc<dyn Fn() -> SharedStream<S> + Send + Sync>,
    stream: Option<SharedStream<S>>,
    kind: PhantomData<O>,
}

impl<S, O> StreamSource<S, O> {
    pub(crate) fn new(open: impl Fn() -> SharedStream<S> + Send + Sync + 'static) -> Self {
        Self { open: Arc::new(open), stream: None, kind: PhantomData }
    }
}

impl<S, O> Clone for StreamSource<S, O> {
    fn clone(&self) -> Self {
        Self { open: self.open.clone(), stream: None, kind: PhantomData }
    }
}

impl<S: Stream<Item: Item> + Send + 'static, O: SourceKind> Source for StreamSource<S, O> {
    type Item = S::Item;
    type Kind = O;

    async fn fetch(&mut self, batch: &mut SourceBatch<S::Item, O>) -> Result<(), BoxError> {
        let stream = self.stream.get_or_insert_with(&*self.open);
        poll_fn(|cx| stream.poll_fetch(batch, cx)).await;
        Ok(())
    }

    fn name(&self) -> String {
        "stream".to_owned()
    }
}
