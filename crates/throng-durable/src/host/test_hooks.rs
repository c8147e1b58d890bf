//! Hooks for Throng's own tests.

use throng_runtime::GenServer;

use super::Durable;
use crate::{messages::Deliverer, planted_fault::PlantedFault};

#[doc(hidden)]
impl<S: GenServer, K> Durable<S, K> {
    /// Plants a fault.
    #[must_use]
    pub fn plant(self, fault: Option<PlantedFault>) -> Self {
        self.namespace.settings.write().fault = fault;
        self
    }

    /// Starts a deliverer that finds the same messages as the first.
    pub fn start_second_deliverer(&self) {
        let namespace = self.namespace.clone();
        self.namespace.node().spawn(async move |_| Deliverer::run_with(namespace, None).await);
    }
}
