//! Records that refer to each other across shards (U120).

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use throng::{
    prelude::*,
    records::{FieldError, Id, Record, Records},
    store::Store,
};
use throng_cluster::Cluster;

use super::inventory::AnyError;

/// A record that others refer to.
#[derive(Clone, Debug, Serialize, Deserialize, Record)]
#[record("parents", configure = Durable::sharded)]
pub struct Parent {}

/// A record that goes with its parent, and forgets its godparent.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, Record)]
#[record("children", configure = Durable::sharded)]
pub struct Child {
    /// Its deletion deletes the child.
    #[record(on_delete = delete)]
    pub parent: Id<Parent>,
    /// Its deletion clears the field.
    #[record(on_delete = clear)]
    pub godparent: Option<Id<Parent>>,
}

/// What the test asks of the records. A number is an idempotency key, so each call can be repeated.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum FamilyCall {
    /// Returns the id.
    AddParent(usize),
    /// Returns the id, or nothing if one of its references has no target.
    AddChild(usize, Child),
    /// Deletes a parent.
    Delete(Id<Parent>),
    /// Erases a parent.
    Erase(Id<Parent>),
    /// Returns the [`Census`].
    Census,
}

/// All stored records.
#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Census {
    /// The ids of the parents.
    pub parents: BTreeSet<Id<Parent>>,
    /// The children.
    pub children: BTreeMap<Id<Child>, Child>,
}

#[derive(Clone)]
pub(super) struct Families {
    pub(super) parents: Records<Parent>,
    pub(super) children: Records<Child>,
}

impl Families {
    pub(super) fn new(store: &Store, cluster: &Cluster) -> Families {
        Families {
            parents: Records::new(store).distributed(cluster),
            children: Records::new(store).distributed(cluster),
        }
    }

    pub(super) async fn answer(&self, call: FamilyCall) -> Result<Value, AnyError> {
        Ok(match call {
            FamilyCall::AddParent(number) => {
                json!(self.parents.create(Parent {}).idempotency_key(number.to_string()).await?)
            }
            FamilyCall::AddChild(number, child) => {
                match self.children.create(child).idempotency_key(number.to_string()).await {
                    Err(error) if FieldError::of_call(&error).is_some() => Value::Null,
                    created => json!(created?),
                }
            }
            FamilyCall::Delete(parent) => {
                self.parents.delete(parent).optional().await.map(|_| Value::Null)?
            }
            FamilyCall::Erase(parent) => self.parents.erase(parent).await.map(Value::from)?,
            FamilyCall::Census => json!(Census {
                parents: all(&self.parents).await?.into_keys().collect(),
                children: all(&self.children).await?,
            }),
        })
    }
}

async fn all<T: Record<Key = Id<T>>>(records: &Records<T>) -> Result<BTreeMap<Id<T>, T>, AnyError> {
    let mut found = BTreeMap::new();
    let mut states = records.durable().states();
    while let Some((id, state)) = states.next().await.transpose()? {
        found.extend(state.map(|record| (id, record)));
    }
    Ok(found)
}
