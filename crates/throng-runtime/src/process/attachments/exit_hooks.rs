//! The exit hooks of a process: each once, in the order in which they were added.

use std::{mem, sync::Arc};

use super::OnExit;

/// The most hooks that are searched one by one.
const FEW_MAX: usize = 16;

pub(crate) enum ExitHooks {
    /// Without spare capacity: most processes have no hook, or one.
    Few(Box<[Arc<dyn OnExit>]>),
    Many(Box<IndexedHooks>),
}

pub(crate) struct IndexedHooks {
    hooks: Vec<Arc<dyn OnExit>>,
    addresses: foldhash::HashSet<usize>,
}

impl ExitHooks {
    /// Adds a hook unless it is there, at a constant cost on average.
    pub(super) fn add(&mut self, hook: Arc<dyn OnExit>) {
        match self {
            Self::Few(hooks) if hooks.iter().any(|known| Arc::ptr_eq(known, &hook)) => {}
            Self::Few(hooks) => {
                let hooks: Vec<_> = mem::take(hooks).into_iter().chain([hook]).collect();
                *self = if hooks.len() <= FEW_MAX {
                    Self::Few(hooks.into())
                } else {
                    Self::Many(Box::new(IndexedHooks {
                        addresses: hooks.iter().map(address).collect(),
                        hooks,
                    }))
                };
            }
            Self::Many(many) => {
                if many.addresses.insert(address(&hook)) {
                    many.hooks.push(hook);
                }
            }
        }
    }

    pub(crate) fn into_vec(self) -> Vec<Arc<dyn OnExit>> {
        match self {
            Self::Few(hooks) => hooks.into_vec(),
            Self::Many(many) => many.hooks,
        }
    }

    /// The approximate size of its allocations.
    pub(super) fn bytes(&self) -> usize {
        match self {
            Self::Few(hooks) => size_of_val(&**hooks),
            Self::Many(many) => {
                many.hooks.capacity() * size_of::<Arc<dyn OnExit>>()
                    + many.addresses.capacity() * size_of::<usize>()
            }
        }
    }
}

impl Default for ExitHooks {
    fn default() -> Self {
        Self::Few(Box::default())
    }
}

fn address(hook: &Arc<dyn OnExit>) -> usize {
    Arc::as_ptr(hook).addr()
}
