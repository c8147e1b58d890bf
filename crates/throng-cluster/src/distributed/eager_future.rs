//! `EagerFuture`: begins a future at once, to send under a lock or to many nodes at a time.

use std::{
    pin::Pin,
    task::{Context, Poll, Waker},
};

/// A future that has been polled once.
pub(super) enum EagerFuture<F: Future> {
    Done(F::Output),
    Pending(Pin<Box<F>>),
}

impl<F: Future> EagerFuture<F> {
    /// Runs a future until it has to wait.
    pub(super) fn new(future: F) -> EagerFuture<F> {
        let mut future = Box::pin(future);
        match future.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(output) => EagerFuture::Done(output),
            Poll::Pending => EagerFuture::Pending(future),
        }
    }

    pub(super) async fn finish(self) -> F::Output {
        match self {
            EagerFuture::Done(output) => output,
            EagerFuture::Pending(future) => future.await,
        }
    }
}

/// Begins all futures, and returns their outputs in order.
pub(super) async fn join_all<F: Future>(futures: Vec<F>) -> Vec<F::Output> {
    let begun: Vec<_> = futures.into_iter().map(EagerFuture::new).collect();
    let mut outputs = Vec::with_capacity(begun.len());
    for future in begun {
        outputs.push(future.finish().await);
    }
    outputs
}
