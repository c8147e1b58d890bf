//! `MountError`: why a view did not mount.

use axum::{
    Extension,
    response::{IntoResponse, Response},
};
use throng_web::HttpError;

/// Why a view did not mount. `?` takes an [`HttpError`], and converts any other error as that type does.
///
/// A page load shows the error's message in the layout. After a status from 500, a page that reconnects stays
/// as it is, and tries again.
#[derive(Debug)]
pub struct MountError(pub(super) Cause);

#[derive(Debug)]
pub(super) enum Cause {
    Response(Box<Response>),
    Redirect(String),
}

impl MountError {
    /// Answers with this response, such as `StatusCode::NOT_FOUND`. A connected client loads the page to get
    /// it.
    pub fn response(response: impl IntoResponse) -> MountError {
        MountError(Cause::Response(Box::new(response.into_response())))
    }

    /// Redirects as [`View::redirect`](crate::View::redirect) does, with the flash messages of the mount.
    pub fn redirect(to: impl Into<String>) -> MountError {
        MountError(Cause::Redirect(to.into()))
    }
}

impl<E> From<E> for MountError
where
    HttpError: From<E>,
{
    fn from(error: E) -> MountError {
        let error = HttpError::from(error);
        // A page load finds the extension, and shows it in the layout.
        MountError::response((Extension(error.clone()), error))
    }
}
