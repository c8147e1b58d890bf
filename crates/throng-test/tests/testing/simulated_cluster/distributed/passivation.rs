//! Idle processes are stopped, and started again by their next message.

use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::sleep;

use super::{NotebookCluster, notebook::RemoteNotebookClient};

const IDLE: Duration = Duration::from_millis(100);

#[tokio::test(start_paused = true)]
async fn k26_an_idle_process_is_saved_and_stopped_and_its_next_message_starts_it() {
    let fixture = NotebookCluster::of(&["a", "b"], |notebooks| notebooks.passivate_after(IDLE)).await;
    fixture.start_permanent("a", 1).await;
    let (busy, idle) = (fixture.on("a").via(1), fixture.on("a").via(2));
    idle.write(7).await.unwrap();
    for note in 0..20 {
        busy.cast_note(note).unwrap();
        sleep(IDLE * 9 / 10).await;
    }
    assert!(fixture.is_settled(2), "{:?}", fixture.journal.running());
    assert_eq!((fixture.journal.lock().starts, fixture.on("b").count()), (3, 2));
    assert_eq!(idle.read().await.unwrap(), [7]);
}

/// The pauses between messages sweep over the whole passivation, with its slow `terminate`.
#[tokio::test(start_paused = true)]
async fn k26_no_message_is_lost_to_a_passivation() {
    let fixture = NotebookCluster::of(&["a", "b"], |notebooks| notebooks.passivate_after(IDLE)).await;
    let write = async |key| {
        let notebook = fixture.on("a").via(key);
        for note in 0..80 {
            notebook.cast_note(note).unwrap();
            sleep(IDLE + Duration::from_millis(note)).await;
        }
        assert!(notebook.read().await.unwrap().into_iter().eq(0..80));
    };
    join_all((0..4).map(write)).await;
    let records = fixture.journal.lock();
    assert!(records.starts > 100 && records.duplicates_max == 0, "{} starts", records.starts);
}
