//! What the views of one application share on a node.

use std::{sync::Arc, time::Duration};

use throng_pubsub::PubSub;
use throng_runtime::Node;
use throng_web::Tokens;

use crate::{
    Client, Html, LiveOptions, Page, counts::Counters, language::Languages, saved::SavedStates,
    server::UnjoinedViews, upload::UploadSpace,
};

pub(crate) type LayoutFn = Box<dyn Fn(Page) -> Html + Send + Sync>;

/// What the routes, sockets and views of one [`Live`](crate::Live) share.
pub(crate) struct Shared {
    pub(crate) node: Node,
    pub(crate) pubsub: PubSub,
    pub(crate) tokens: Arc<Tokens>,
    pub(crate) options: LiveOptions,
    pub(crate) layout: LayoutFn,
    pub(crate) languages: Option<Arc<Languages>>,
    pub(crate) saved: SavedStates,
    /// How long a mount waits for the record of a previous view that does not run on this node.
    pub(crate) restore_timeout: Duration,
    pub(crate) unjoined: UnjoinedViews,
    pub(crate) upload_space: UploadSpace,
    pub(crate) counters: Counters,
    pub(crate) client: Client,
}
