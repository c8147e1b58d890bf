//! The rules of ingestion (B), on real RabbitMQ and NATS servers.
#![allow(clippy::unwrap_used, reason = "a failed step fails the test")]

/// Makes a test for each broker of each function that takes a `BrokerKind`.
macro_rules! on_each_broker {
    ($($test:ident),* $(,)?) => {$(
        mod $test {
            use throng_test_support::BrokerKind;

            #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
            #[ignore = "needs RabbitMQ"]
            async fn rabbitmq() {
                super::$test(BrokerKind::RabbitMq).await;
            }

            #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
            #[ignore = "needs NATS"]
            async fn nats() {
                super::$test(BrokerKind::Nats).await;
            }
        }
    )*};
}

mod clusters;
mod connections;
mod failures;
mod lost_acks;
mod messages;
mod mistakes;
mod program;
mod queue;
mod reports;
mod sinks;
mod steps;
mod tls;
