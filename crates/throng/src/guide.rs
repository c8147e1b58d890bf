//! Links to the documentation pages in the repository.
//!
//! | to | read |
//! |---|---|
//! | start | [getting started], [API overview], [glossary] |
//! | write processes | [processes], [state machines], [supervision], [names], [tasks], [applications and settings] |
//! | connect clients | [PubSub], [channels], [endpoint], [presence], [recovery], [long-polling], [channel protocol], [server API] |
//! | keep and process data | [tables], [databases], [pipelines], [keys and windows] |
//! | run a service | [deployment], [security], [limits], [resilience], [performance] |
//! | see what it does | [telemetry], [events], [debugging] |
//! | test | [testing] |
//! | compare | [coming from OTP], [coming from tokio], [coming from Flow], [migrating from Phoenix], [comparison] |
//! | look up rules by their ids | [OTP rules], [channel rules], [flow rules] |
//!
//! [getting started]: https://github.com/throng-rs/throng/blob/main/docs/getting-started.md
//! [API overview]: https://github.com/throng-rs/throng/blob/main/docs/api-overview.md
//! [glossary]: https://github.com/throng-rs/throng/blob/main/docs/glossary.md
//! [processes]: https://github.com/throng-rs/throng/blob/main/docs/processes/processes.md
//! [state machines]: https://github.com/throng-rs/throng/blob/main/docs/processes/state-machines.md
//! [supervision]: https://github.com/throng-rs/throng/blob/main/docs/processes/supervision.md
//! [names]: https://github.com/throng-rs/throng/blob/main/docs/processes/names.md
//! [tasks]: https://github.com/throng-rs/throng/blob/main/docs/processes/tasks.md
//! [applications and settings]: https://github.com/throng-rs/throng/blob/main/docs/processes/applications.md
//! [PubSub]: https://github.com/throng-rs/throng/blob/main/docs/realtime/pubsub.md
//! [channels]: https://github.com/throng-rs/throng/blob/main/docs/realtime/channels.md
//! [endpoint]: https://github.com/throng-rs/throng/blob/main/docs/realtime/endpoint.md
//! [presence]: https://github.com/throng-rs/throng/blob/main/docs/realtime/presence.md
//! [recovery]: https://github.com/throng-rs/throng/blob/main/docs/realtime/recovery.md
//! [long-polling]: https://github.com/throng-rs/throng/blob/main/docs/realtime/long-polling.md
//! [channel protocol]: https://github.com/throng-rs/throng/blob/main/docs/realtime/channel-protocol.md
//! [server API]: https://github.com/throng-rs/throng/blob/main/docs/realtime/server-api.md
//! [databases]: https://github.com/throng-rs/throng/blob/main/docs/data/databases.md
//! [tables]: https://github.com/throng-rs/throng/blob/main/docs/data/tables.md
//! [pipelines]: https://github.com/throng-rs/throng/blob/main/docs/data/pipelines.md
//! [keys and windows]: https://github.com/throng-rs/throng/blob/main/docs/data/windows.md
//! [coming from Flow]: https://github.com/throng-rs/throng/blob/main/docs/migrating/coming-from-flow.md
//! [flow rules]: https://github.com/throng-rs/throng/blob/main/docs/internals/flow-rules.md
//! [deployment]: https://github.com/throng-rs/throng/blob/main/docs/operations/deployment.md
//! [security]: https://github.com/throng-rs/throng/blob/main/docs/operations/security.md
//! [limits]: https://github.com/throng-rs/throng/blob/main/docs/realtime/limits.md
//! [resilience]: https://github.com/throng-rs/throng/blob/main/docs/processes/resilience.md
//! [performance]: https://github.com/throng-rs/throng/blob/main/docs/operations/performance.md
//! [telemetry]: https://github.com/throng-rs/throng/blob/main/docs/operations/telemetry.md
//! [events]: https://github.com/throng-rs/throng/blob/main/docs/operations/events.md
//! [debugging]: https://github.com/throng-rs/throng/blob/main/docs/operations/debugging.md
//! [testing]: https://github.com/throng-rs/throng/blob/main/docs/processes/testing.md
//! [coming from OTP]: https://github.com/throng-rs/throng/blob/main/docs/migrating/coming-from-otp.md
//! [coming from tokio]: https://github.com/throng-rs/throng/blob/main/docs/migrating/coming-from-tokio.md
//! [migrating from Phoenix]: https://github.com/throng-rs/throng/blob/main/docs/migrating/migrating-from-phoenix.md
//! [comparison]: https://github.com/throng-rs/throng/blob/main/docs/realtime/comparison.md
//! [OTP rules]: https://github.com/throng-rs/throng/blob/main/docs/internals/otp-rules.md
//! [channel rules]: https://github.com/throng-rs/throng/blob/main/docs/internals/channel-rules.md

/// Keeps the paths of pages that were modules here.
macro_rules! moved {
    ($($page:ident)*) => {
        $(
            #[doc = "Moved to <https://github.com/throng-rs/throng/tree/main/docs>."]
            #[doc(hidden)]
            pub mod $page {}
        )*
    };
}

moved! {
    applications binary_and_versions channel_rules channels coming_from_rust compared debugging deployment differences events limits longpoll
    migrating_from_phoenix names presence processes recovery rules security server_api state_machines supervision survival tasks telemetry
    testing topics
}
