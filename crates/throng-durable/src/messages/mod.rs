//! Stored messages: timers and posted messages, from their commit to their delivery (U15 to U17).

mod deliverer;
mod delivery_claim;
mod failing;
mod handle;
mod posted;
pub(crate) mod scanner;

pub(crate) use self::{
    deliverer::Deliverer,
    delivery_claim::DeliveryClaim,
    failing::report_unheard_rejection,
    handle::DelivererHandle,
    posted::{message_record, post, wake_receivers},
};
