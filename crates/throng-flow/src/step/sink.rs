//! The steps that end a flow without calling user code.

use std::sync::Arc;

use parking_lot::Mutex;

use super::{Push, Step};
use crate::{element::Element, kind::Item, stage::StageContext};

/// Appends the items to the result.
pub(crate) struct Collect<T>(pub(crate) Arc<Mutex<Vec<T>>>);

impl<T: Item> Step<T> for Collect<T> {
    fn push<'a>(&'a mut self, element: Element<T>, stage: &'a mut StageContext) -> Push<'a> {
        let Element::Items(batch) = element else { return Push::DONE };
        Push::waiting(async move {
            stage.wait_for_turn().await;
            self.0.lock().extend(batch.ack());
        })
    }
}

/// Acks the items, and drops them.
pub(crate) struct Discard;

impl<T> Step<T> for Discard {
    fn push<'a>(&'a mut self, element: Element<T>, _: &'a mut StageContext) -> Push<'a> {
        if let Element::Items(batch) = element {
            batch.ack();
        }
        Push::DONE
    }
}
