//! The conversions within this crate do not conflict with those of an application.

use std::error::Error;

use throng_raft::OpenRaftError;

struct AppError(Box<dyn Error + Send + Sync>);

/// This failed to compile with E0119 in each crate that depended on throng-raft.
impl<E: Into<Box<dyn Error + Send + Sync>>> From<E> for AppError {
    fn from(error: E) -> AppError {
        AppError(error.into())
    }
}

#[test]
fn an_application_can_convert_any_error_into_its_own_type() {
    let error = AppError::from(OpenRaftError::AlreadyOpen("store".into()));
    assert!(error.0.is::<OpenRaftError>());
}
