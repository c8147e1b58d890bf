//! Records as parts.

use throng_durable::records::{Record, RecordServer, Records};

use crate::{
    durable::DurablePart,
    part::{AppError, Part, Parts},
};

impl<T: Record<Env: Part>> DurablePart for RecordServer<T> {
    const STORED_AS: &'static str = T::NAME;
    type Env = T::Env;
}

impl<T: Record<Env: Part>> Part for Records<T> {
    fn open(parts: &mut Parts) -> Result<Self, AppError> {
        parts.claim_stored_name::<T>(T::NAME)?;
        let mut records = Records::new(&parts.get()?);
        if let Some(cluster) = parts.cluster() {
            records = records.distributed(cluster);
        }
        parts.supervise(&records);
        parts.deferred.push(|parts| parts.get::<T::Env>().map(drop));
        Ok(records)
    }
}
