//! Fault: asks its printer in a loop without a pause, and so computes while it only waits.

use std::time::{Duration, Instant};

use throng::prelude::*;

const PRINTING_TIME: Duration = Duration::from_millis(50);
const PERIOD: Duration = Duration::from_millis(200);

pub(crate) struct Labels;

impl GenServer for Labels {
    type Args = ();

    async fn init((): (), ctx: &mut Ctx<Self>) -> Init<Self> {
        ctx.send_after(PERIOD, Print);
        Ok(Labels)
    }
}

#[derive(Message)]
pub(crate) struct Print;

impl Handler<Print> for Labels {
    async fn handle(&mut self, _: Print, ctx: &mut Ctx<Self>) -> Handled<Print> {
        wait_for_printer(Instant::now() + PRINTING_TIME);
        ctx.send_after(PERIOD, Print);
        Ok(())
    }
}

fn wait_for_printer(ready_at: Instant) {
    while Instant::now() < ready_at {}
}
