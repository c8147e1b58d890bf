//! Tests of saved states, in memory and in a store.

use tokio::time::sleep;

use super::*;

const MAX_AGE: Duration = Duration::from_secs(60);

fn each_storage(node: &Node) -> Vec<SavedStates> {
    vec![
        SavedStates::in_memory(node, MAX_AGE),
        #[cfg(feature = "durable")]
        SavedStates::in_store(node, &throng_durable::Store::in_memory(node), MAX_AGE),
    ]
}

#[tokio::test(start_paused = true)]
async fn lv8_a_state_is_kept_until_it_is_replaced_removed_or_expired() {
    for states in each_storage(&Node::new("a")) {
        for (page, byte) in [("p", 1), ("p", 2), ("pq", 3), ("r", 4)] {
            states.put(page, Visitor::new(page, None), vec![byte]).await.unwrap();
        }
        assert_eq!(states.get("p").await.unwrap(), Some(vec![2]));
        states.remove("p").await.unwrap();
        assert_eq!(states.get("p").await.unwrap(), None);

        sleep(MAX_AGE / 2).await;
        assert_eq!(states.get("pq").await.unwrap(), Some(vec![3]));
        states.put("r", Visitor::new("r", None), vec![5]).await.unwrap();
        sleep(MAX_AGE / 2).await;
        assert_eq!(states.get("pq").await.unwrap(), None);
        assert_eq!(states.get("r").await.unwrap(), Some(vec![5]));
    }
}

#[tokio::test(start_paused = true)]
async fn lv8_beyond_the_budget_the_oldest_states_are_removed() {
    for states in each_storage(&Node::new("a")) {
        let refused = states.put("p", Visitor::new("p", None), vec![0; RECORD_BYTES_MAX + 1]).await;
        assert!(matches!(refused, Err(SaveError::TooLarge(_))));
        for page in 0..1_100 {
            states
                .put(&page.to_string(), Visitor::new(&page.to_string(), None), vec![0; 64 << 10])
                .await
                .unwrap();
            sleep(Duration::from_millis(1)).await;
        }
        for (page, is_kept) in [("0", false), ("75", false), ("100", true), ("1099", true)] {
            assert_eq!(states.get(page).await.unwrap().is_some(), is_kept, "{page}");
        }
    }
}

#[cfg(feature = "durable")]
mod in_store {
    use throng_durable::{KeyRange, Space, Store, Transaction};

    use super::{
        stored::{EXPIRY, STATES, StoredStates},
        *,
    };

    async fn entries(store: &Store, space: &Space) -> Vec<(Vec<u8>, Vec<u8>)> {
        let entries = store.scan(space, KeyRange::prefix([]), 10).await.unwrap();
        entries.into_iter().map(|entry| (entry.key, entry.value)).collect()
    }

    #[tokio::test(start_paused = true)]
    async fn lv8_another_node_sweeps_the_expired_states_of_a_node_that_is_gone() {
        let node = Node::new("a");
        let store = Store::in_memory(&node);
        let gone = SavedStates::in_store(&node, &store, MAX_AGE);
        for page in 0..1_200 {
            gone.put(&page.to_string(), Visitor::new(&page.to_string(), None), vec![1]).await.unwrap();
        }
        drop(gone);
        let other = SavedStates::in_store(&node, &store, MAX_AGE * 60);
        other.put("7", Visitor::new("7", None), vec![2]).await.unwrap();

        sleep(MAX_AGE * 12).await;
        assert_eq!(entries(&store, &STATES).await.len(), 1);
        assert_eq!(entries(&store, &EXPIRY).await.len(), 1);
        assert_eq!(other.get("7").await.unwrap(), Some(vec![2]));
    }

    #[tokio::test(start_paused = true)]
    async fn lv8_the_later_save_counts_even_if_its_clock_is_behind() {
        let nodes = [Node::new("a"), Node::new("b")];
        nodes[1].clock().set_skew(-5_000_000);
        let store = Store::in_memory(&nodes[0]);
        let [first, second] = nodes.each_ref().map(|node| SavedStates::in_store(node, &store, MAX_AGE));
        first.put("p", Visitor::new("p", None), vec![1]).await.unwrap();
        second.put("p", Visitor::new("p", None), vec![2]).await.unwrap();
        assert_eq!(first.get("p").await.unwrap(), Some(vec![2]));

        first.remove("p").await.unwrap();
        assert!(entries(&store, &STATES).await.is_empty());
        assert!(entries(&store, &EXPIRY).await.is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn lv8_the_stored_format_is_the_fixture_of_version_1() {
        let store = Store::in_memory(&Node::new("a"));
        let states = StoredStates::start(&store, MAX_AGE, NODE_BYTES_MAX);
        states.put("page", Visitor::new("page", None), 0x0102_0304_0506_0708, b"record").await.unwrap();
        let state = (b"page\0\x01\x02\x03\x04\x05\x06\x07\x08".to_vec(), b"\x01record".to_vec());
        let expiry = (b"\x01\x02\x03\x04\x05\x06\x07\x08page".to_vec(), Vec::new());
        let later_format = Transaction::new().put(&STATES, state.0.clone(), [2]);
        assert_eq!(entries(&store, &Space::new("throng-live.states")).await, [state]);
        assert_eq!(entries(&store, &Space::new("throng-live.expiry")).await, [expiry]);
        assert_eq!(states.get("page", 0).await.unwrap().unwrap(), b"record");

        store.commit(later_format).await.unwrap();
        assert!(matches!(states.get("page", 0).await, Err(SaveError::UnknownFormat)));
    }

    #[tokio::test]
    async fn lv8_a_backup_with_saved_states_passes_the_data_check_and_is_restored() {
        let node = Node::new("a");
        let store = Store::in_memory(&node);
        SavedStates::in_store(&node, &store, Duration::MAX)
            .put("p", Visitor::new("p", None), vec![1])
            .await
            .unwrap();
        let folder = tempfile::tempdir().unwrap();
        let backup = folder.path().join("backup");
        store.backup(&backup).await.unwrap();

        let report = store.schema().check_backup(&backup).unwrap();
        assert!(report.is_ok() && !report.to_string().contains("live"), "{report}");
        let restored = Store::in_memory(&node);
        restored.restore(&backup).await.unwrap();
        assert_eq!(SavedStates::in_store(&node, &restored, MAX_AGE).get("p").await.unwrap(), Some(vec![1]));
    }
}
