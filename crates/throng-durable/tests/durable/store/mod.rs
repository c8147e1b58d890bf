//! The store on the back end in memory. `throng-store` runs the same conformance suite on redb.

mod faults;

use throng_durable::{MemoryBackend, Store};
use throng_runtime::Node;
use throng_test_support::{store::Storage, store_conformance};

store_conformance!(mod conformance for Memory);

struct Memory(MemoryBackend);

impl Storage for Memory {
    async fn create() -> Memory {
        Memory(MemoryBackend::new())
    }

    async fn open_store(&self, node: &Node) -> Store {
        Store::new(node, self.0.clone())
    }
}
