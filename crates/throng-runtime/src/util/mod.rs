//! Small data structures and logging.

pub(crate) mod log;
pub(crate) mod node_end;
pub(crate) mod node_local;
pub(crate) mod passwords;
pub(crate) mod sliding_window;
pub(crate) mod small_map;
pub(crate) mod wake_flag;
