//! `Watcher`: the extractor by which a handler says what its result depends on.

use std::{fmt, ops::Deref, sync::Arc};

use futures_util::{StreamExt, stream::BoxStream};
use parking_lot::Mutex;
use throng_durable::queries::Watch;
use throng_live::SocketId;
use throng_web::{
    HttpError,
    axum::{
        extract::{FromRequestParts, MatchedPath},
        http::request::Parts,
    },
};

use crate::{Input, Operation};

/// Lets clients watch a `GET` route. It dereferences to `Login`, the extractor that admits them: `User`, one
/// of your own, or `()` for everyone.
///
/// The handler runs again whenever something that it has [followed](Watcher::follow) changes, and the client
/// gets each different response. A status from 400 to 499 ends the watch, except for 429. A plain request
/// gets the current result.
///
/// ```
/// # use serde::{Deserialize, Serialize};
/// # use throng::accounts::{Account, User};
/// # use throng::records::{Id, Record, Records};
/// # use throng::web::{HttpError, axum::extract::{Path, State}};
/// # #[derive(Clone, Serialize, Deserialize, Record)]
/// # #[record("notes")]
/// # struct Note { #[record(on_delete = delete)] owner: Id<Account> }
/// use throng::api::{Json, Watcher};
///
/// async fn read(
///     user: Watcher<User>,
///     notes: State<Records<Note>>,
///     Path(id): Path<Id<Note>>,
/// ) -> Result<Json<Note>, HttpError> {
///     let note = user.follow(notes.watch(id)).await?;
///     let own = note.filter(|note| note.owner == user.account());
///     own.map(Json).ok_or(HttpError::not_found("There is no such note."))
/// }
/// ```
pub struct Watcher<Login> {
    login: Login,
    /// A plain request has none.
    run: Option<SharedRun>,
}

/// The extension of a watch's request.
#[derive(Clone, Default)]
pub(super) struct SharedRun(pub(super) Arc<Mutex<Run>>);

/// What one run of a handler has told.
#[derive(Default)]
pub(super) struct Run {
    pub(super) has_watcher: bool,
    /// The pattern of its path.
    pub(super) route: String,
    pub(super) socket_id: Option<SocketId>,
    /// Each yields when the handler has to run again.
    pub(super) changes: Vec<BoxStream<'static, ()>>,
}

impl<Login> Watcher<Login> {
    /// Returns the current result of a watch, which is that of a record, an index or a query. Each later
    /// result runs the handler again.
    ///
    /// # Errors
    ///
    /// Those of the watch. After a status from 500, the handler runs again within seconds.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future drops the watch.
    pub fn follow<T: 'static>(
        &self,
        mut watch: Watch<T>,
    ) -> impl Future<Output = Result<T, HttpError>> + Send + use<Login, T> {
        let run = self.run.clone();
        async move {
            let first = match run {
                Some(SharedRun(run)) => {
                    let first = watch.next().await;
                    run.lock().changes.push(watch.map(drop).boxed());
                    first
                }
                None => watch.once().await,
            };
            Ok(first.ok_or_else(|| HttpError::boxed("a watch has ended without a result"))??)
        }
    }
}

impl<Login> Deref for Watcher<Login> {
    type Target = Login;

    fn deref(&self) -> &Login {
        &self.login
    }
}

impl<Login: FromRequestParts<S>, S: Sync> FromRequestParts<S> for Watcher<Login> {
    type Rejection = Login::Rejection;

    /// # Cancel safety
    ///
    /// As that of `Login`.
    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Watcher<Login>, Login::Rejection> {
        let login = Login::from_request_parts(parts, state).await?;
        let run = parts.extensions.get::<SharedRun>().cloned();
        if let Some(SharedRun(run)) = &run {
            let mut run = run.lock();
            run.has_watcher = true;
            run.route = parts.extensions.get().map(MatchedPath::as_str).unwrap_or_default().to_owned();
            run.socket_id = parts.extensions.get().cloned();
        }
        Ok(Watcher { login, run })
    }
}

impl<Login: Input> Input for Watcher<Login> {
    fn describe(operation: &mut Operation) {
        operation.watchable();
        Login::describe(operation);
    }
}

impl<Login: fmt::Debug> fmt::Debug for Watcher<Login> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Watcher").field(&self.login).finish()
    }
}
