//! The step that makes any number of items of each, and emits them in batches (M16).

use std::mem;

use throng_runtime::{__private::catch, Exit};
use tokio::time::Instant;

use super::{Push, Step, StepInfo};
use crate::{
    batch::{Batch, Tag},
    element::Element,
    kind::Item,
    stage::StageContext,
};

/// `code` returns the parts of an item, each with its distance in bytes from the start of the item.
pub(crate) struct FlatMap<U, F> {
    pub(crate) info: StepInfo,
    pub(crate) code: F,
    pub(crate) next: Box<dyn Step<U>>,
}

impl<T: Item, U: Item, F, I> Step<T> for FlatMap<U, F>
where
    F: FnMut(T) -> I + Send,
    I: Iterator<Item = (u64, Result<U, Exit>)> + Send,
{
    fn push<'a>(&'a mut self, element: Element<T>, stage: &'a mut StageContext) -> Push<'a> {
        let batch = match element {
            Element::Items(batch) => batch,
            Element::Marker(marker) => return self.next.push_marker(marker, stage),
        };
        Push::waiting(async move {
            let mut output = Batch::default();
            for (item, tag) in batch {
                let expanded = match catch(|| (self.code)(item)) {
                    Ok(parts) => self.expand(parts, &tag, &mut output, stage).await,
                    Err(cause) => Err(cause),
                };
                match expanded {
                    Ok(()) => tag.ack.ack(),
                    Err(cause) => stage.fail(&self.info, tag, cause),
                }
            }
            stage.halt_if_stopped().await;
            if !output.is_empty() {
                self.next.push(Element::Items(output), stage).await;
            }
        })
    }
}

impl<U: Item, F> FlatMap<U, F> {
    /// Adds the parts of one item to `output`, and emits it whenever it is full. Returns a panic of the iterator.
    async fn expand(
        &mut self,
        mut parts: impl Iterator<Item = (u64, Result<U, Exit>)>,
        tag: &Tag,
        output: &mut Batch<U>,
        stage: &mut StageContext,
    ) -> Result<(), Exit> {
        let batch_max = stage.run.settings.items_per_batch();
        loop {
            let is_full = catch(|| {
                parts.any(|(skipped, part)| {
                    match part {
                        Ok(part) => output.push(part, tag.share(skipped)),
                        Err(cause) => stage.fail(&self.info, tag.share(skipped), cause),
                    }
                    output.len() >= batch_max
                })
            })?;
            if !is_full {
                return Ok(());
            }
            stage.halt_if_stopped().await;
            self.next.push(Element::Items(mem::take(output)), stage).await;
            stage.yield_if_due(Instant::now()).await;
        }
    }
}
