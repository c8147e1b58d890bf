//! openraft's suite for logs and state machines, on a simulated disk.

use std::path::Path;

use openraft::{
    StorageError,
    testing::log::{StoreBuilder, Suite},
};
use throng_durable::{SimulatedDisk, StoreId};
use throng_runtime::Node;
use throng_store::internals::Folder;

use super::{Files, Log, StateMachine};
use crate::{RaftOptions, format::Founding, runtime::Scope, types::Types};

struct NewFolders(Scope);

impl StoreBuilder<Types, Log, StateMachine> for NewFolders {
    async fn build(&self) -> Result<((), Log, StateMachine), StorageError<Types>> {
        let (node, options) = (Node::new("voter"), RaftOptions::default());
        SimulatedDisk::new(0).attach(&node);
        let folder = Folder::of_node(&node, Path::new("data")).unwrap();
        let files = Files::open_or_create(&folder, "voter", 1, &options).unwrap();
        let writer = files.log.clone();
        self.0.spawn(async move { panic!("{}", writer.write_changes().await) });
        let founding = Founding { store: StoreId(1), members: Default::default(), seed: None };
        files.log.change_identity(|identity| identity.founding = Some(founding)).await.unwrap();
        Ok(((), files.log.clone(), StateMachine(files.open_replica(&options).unwrap().unwrap())))
    }
}

#[tokio::test(start_paused = true)]
async fn u32_the_log_and_the_replica_pass_the_storage_suite_of_openraft() {
    let scope = Scope::new(&Node::new("suite"), 0, &RaftOptions::default());
    scope.enter(Suite::test_all(NewFolders(scope.clone()))).await.unwrap();
    scope.end();
}
