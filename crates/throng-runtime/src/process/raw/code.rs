//! The code of a raw process.
//!
//! It is a closure until its first poll, then the future that the closure returned.

use std::{
    pin::Pin,
    task::{Context, Poll, ready},
};

use pin_project_lite::pin_project;

use crate::exit::Exit;

/// The boxed code of a raw process.
pub(crate) type RawCode = Pin<Box<dyn Future<Output = Exit> + Send>>;

/// Calls `begin(argument)` in the first poll and runs the future; `finish` converts its output into an exit
/// reason.
pub(crate) fn raw_code<A, Fut>(
    begin: impl FnOnce(A) -> Fut + Send + 'static,
    argument: A,
    finish: impl Fn(Fut::Output) -> Exit + Send + 'static,
) -> impl Future<Output = Exit> + Send + 'static
where
    A: Send + 'static,
    Fut: Future + Send + 'static,
{
    Code { stage: CodeState::Begins { begin, argument }, finish }
}

pin_project! {
    /// Written by hand, because an `async` block would store the closure and its argument beside the future
    /// for the whole life of the process.
    struct Code<F, A, Fut, G> {
        #[pin]
        stage: CodeState<F, A, Fut>,
        finish: G,
    }
}

pin_project! {
    #[project = StageNow]
    #[project_replace = StageBefore]
    enum CodeState<F, A, Fut> {
        Begins { begin: F, argument: A },
        Runs { #[pin] future: Fut },
        Over,
    }
}

impl<F, A, Fut, G> Future for Code<F, A, Fut, G>
where
    F: FnOnce(A) -> Fut,
    Fut: Future,
    G: Fn(Fut::Output) -> Exit,
{
    type Output = Exit;

    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Exit> {
        let mut this = self.project();
        if let StageNow::Begins { .. } = this.stage.as_mut().project()
            && let StageBefore::Begins { begin, argument } =
                this.stage.as_mut().project_replace(CodeState::Over)
        {
            let future = begin(argument);
            this.stage.set(CodeState::Runs { future });
        }
        let StageNow::Runs { future } = this.stage.as_mut().project() else { return Poll::Pending };
        let outcome = ready!(future.poll(cx));
        // Dropped before others learn of the outcome.
        this.stage.set(CodeState::Over);
        Poll::Ready((this.finish)(outcome))
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use super::*;
    use crate::exit::IntoExit;

    #[test]
    fn a_raw_process_does_not_store_its_closure_beside_the_future() {
        let begin = |held: [u8; 512]| async move {
            pending::<()>().await;
            assert_eq!(held.len(), 512);
        };
        let code = raw_code(begin, [0; 512], IntoExit::into_exit);
        assert!(size_of_val(&code) <= 512 + 16, "it takes {} bytes", size_of_val(&code));
    }
}
