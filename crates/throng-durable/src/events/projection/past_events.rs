//! Keeps a new event handler from acting on past events, unless its application has asked for that (U111).

use throng_runtime::__private::{has_new_defaults, warn_of_earlier_default};

use super::{Projection, read_model::Failure};
use crate::{
    event_log::Partition,
    format::{self, EventRecord, name_prefix},
    store::{KeyRange, StoreError},
};

/// The number of events of each feed whose times are read.
const SAMPLE_EVENTS: usize = 16;
const ADVICE: &str = "choose its first event with `.since(time)`, or take all with `.since(UNIX_EPOCH)`";

impl Projection {
    /// Fails if a projector that has never run may not begin.
    pub(super) async fn check_past_events(&self) -> Result<(), Failure> {
        if !self.model.is_handler() || self.since.get().is_some() || !self.has_past_events().await? {
            return Ok(());
        }
        let node = self.store.node();
        if has_new_defaults(node) {
            let problem = format!("this new event handler would act on past events; {ADVICE}");
            return Err(Failure::Misconfigured(problem));
        }
        let difference = format!("the new event handler {:?}", self.name);
        warn_of_earlier_default(node, &difference, &format_args!("it acts on all past events; {ADVICE}"));
        Ok(())
    }

    async fn has_past_events(&self) -> Result<bool, StoreError> {
        for feed in Partition::all(self.layout).into_iter().flat_map(|partition| partition.feeds()) {
            let range = KeyRange::prefix(name_prefix(self.kind));
            for entry in self.store.scan(&feed.space(self.kind), range, SAMPLE_EVENTS).await? {
                // The runner reports an event that it cannot decode.
                let record = format::decode::<EventRecord>(&entry.value);
                if record.is_ok_and(|record| record.time < self.made_at) {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }
}
