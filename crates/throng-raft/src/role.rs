//! What the program of this node uses the store for: as a plain store, as a home, or as a further shard.

use std::sync::{
    OnceLock,
    atomic::{AtomicBool, Ordering::Relaxed},
};

use parking_lot::Mutex;
use throng_durable::__private::Following;

#[derive(Default)]
pub(crate) struct Role {
    /// It is set once the program knows shards.
    is_home: OnceLock<bool>,
    /// Whether the program has read or committed. Otherwise its node may be only a voter.
    is_user: AtomicBool,
    following: Mutex<Following>,
    /// Whether the store has a layout, which then chooses its voters.
    has_layout: AtomicBool,
    /// For a shard of a layout: asks whether its home is new or was upgraded.
    is_home_upgraded: Option<Box<dyn Fn() -> bool + Send + Sync>>,
}

impl Role {
    /// The role of a shard that the layout of a home has opened.
    pub(crate) fn of_shard(is_home_upgraded: impl Fn() -> bool + Send + Sync + 'static) -> Role {
        Role {
            is_home: OnceLock::from(false),
            has_layout: AtomicBool::new(true),
            is_home_upgraded: Some(Box::new(is_home_upgraded)),
            ..Role::default()
        }
    }

    pub(crate) fn is_home_upgraded(&self) -> bool {
        self.is_home_upgraded.as_ref().is_some_and(|ask| ask())
    }

    pub(crate) fn accept_shards(&self, is_home: bool) {
        self.is_home.get_or_init(|| is_home);
    }

    pub(crate) fn note_use(&self) {
        self.is_user.store(true, Relaxed);
    }

    pub(crate) fn set_following(&self, following: Following) {
        *self.following.lock() = following;
    }

    pub(crate) fn note_layout(&self) {
        self.has_layout.store(true, Relaxed);
    }

    pub(crate) fn following(&self) -> Following {
        self.following.lock().clone()
    }

    pub(crate) fn has_layout(&self) -> bool {
        self.has_layout.load(Relaxed)
    }

    pub(crate) fn is_user(&self) -> bool {
        self.is_user.load(Relaxed)
    }

    pub(crate) fn knows_shards(&self) -> bool {
        self.is_home.get().is_some()
    }

    pub(crate) fn is_further_shard(&self) -> bool {
        self.is_home.get() == Some(&false)
    }
}
