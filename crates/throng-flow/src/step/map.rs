//! The step that makes at most one item of each.

use throng_runtime::Exit;

use super::{Push, Step, StepInfo};
use crate::{kind::Item, message::Message, stage::Stage};

pub(crate) struct Map<U, F> {
    pub(crate) info: StepInfo,
    pub(crate) code: F,
    pub(crate) next: Box<dyn Step<U>>,
}

impl<T, U: Item, F: FnMut(T) -> Result<Option<U>, Exit> + Send> Step<T> for Map<U, F> {
    fn push<'a>(&'a mut self, message: Message<T>, stage: &'a mut Stage) -> Push<'a> {
        let batch = match message {
            Message::Items(batch) => {
                batch.apply(&mut self.code, |tag, cause| stage.fail(&self.info, tag, cause))
            }
            Message::Marker(marker) => return self.next.push_marker(marker, stage),
        };
        if stage.run.is_stopped() {
            return Push::waiting(stage.halt_if_stopped());
        }
        if batch.is_empty() {
            return Push::DONE;
        }
        self.next.push(Message::Items(batch), stage)
    }
}
