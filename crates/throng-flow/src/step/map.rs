//! The step that makes at most one item of each.

use throng_runtime::Exit;

use super::{Push, Step, StepInfo};
use crate::{element::Element, kind::Item, stage::StageContext};

pub(crate) struct Map<U, F> {
    pub(crate) info: StepInfo,
    pub(crate) code: F,
    pub(crate) next: Box<dyn Step<U>>,
}

impl<T, U: Item, F: FnMut(T) -> Result<Option<U>, Exit> + Send> Step<T> for Map<U, F> {
    fn push<'a>(&'a mut self, element: Element<T>, stage: &'a mut StageContext) -> Push<'a> {
        let batch = match element {
            Element::Items(batch) => {
                batch.apply(&mut self.code, |tag, cause| stage.fail(&self.info, tag, cause))
            }
            Element::Marker(marker) => return self.next.push_marker(marker, stage),
        };
        self.next.push_applied(batch, stage)
    }
}
