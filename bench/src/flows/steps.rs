//! Three steps, each in a task or stage of its own: make numbers, change them, add them up.

use throng_flow::Flow;
use throng_runtime::Node;
use tokio::sync::mpsc;

/// The batches in each buffer or channel.
const CAPACITY: usize = 16;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum StepsVariant {
    Flow,
    /// Its messages are batches, too.
    Tokio,
    /// Its messages are numbers, which need no allocation.
    TokioNumbers,
}

fn change(number: u64) -> u64 {
    number.wrapping_mul(3).wrapping_add(1)
}

/// Returns the number of items.
pub(super) async fn run(variant: StepsVariant, node: &Node, items: u64, batch: usize) -> Result<u64, String> {
    let sum = match variant {
        StepsVariant::Flow => with_flow(node, items, batch).await?,
        StepsVariant::TokioNumbers => with_channels(0..items, change, |number| number).await?,
        StepsVariant::Tokio => {
            let batches = (0..items)
                .step_by(batch)
                .map(move |first| Vec::from_iter(first..items.min(first + batch as u64)));
            let add = |numbers: Vec<u64>| numbers.into_iter().fold(0, u64::wrapping_add);
            with_channels(batches, |numbers| numbers.into_iter().map(change).collect(), add).await?
        }
    };
    let expected = (3 * u128::from(items) * u128::from(items - 1) / 2 + u128::from(items)) as u64;
    if sum == expected { Ok(items) } else { Err(format!("the sum is {sum}, not {expected}")) }
}

async fn with_flow(node: &Node, items: u64, batch: usize) -> Result<u64, String> {
    let source = Flow::from_iter(0..items).batch_max(batch).stages(1).buffer(CAPACITY);
    let changed = source.map(change).stages(1).buffer(CAPACITY);
    let sum = changed
        .stages(1)
        .fold(|| 0_u64, |sum, number| *sum = sum.wrapping_add(number))
        .merge(u64::wrapping_add);
    sum.run(node).await.map_err(|error| error.to_string())
}

async fn with_channels<T: Send + 'static>(
    messages: impl Iterator<Item = T> + Send + 'static,
    change: impl Fn(T) -> T + Send + Sync + 'static,
    add: impl Fn(T) -> u64 + Send + 'static,
) -> Result<u64, String> {
    let ((to_step, mut from_source), (to_sink, mut from_step)) =
        (mpsc::channel(CAPACITY), mpsc::channel(CAPACITY));
    tokio::spawn(async move {
        for message in messages {
            to_step.send(message).await.ok()?;
        }
        Some(())
    });
    tokio::spawn(async move {
        loop {
            let message = change(from_source.recv().await?);
            if to_sink.send(message).await.is_err() {
                return Some(());
            }
        }
    });
    let sink = tokio::spawn(async move {
        let mut sum = 0_u64;
        while let Some(message) = from_step.recv().await {
            sum = sum.wrapping_add(add(message));
        }
        sum
    });
    sink.await.map_err(|error| error.to_string())
}
