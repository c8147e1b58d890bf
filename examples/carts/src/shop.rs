//! The calls that the routes make: to durable carts, or to those in PostgreSQL.

use std::time::Duration;

use throng::prelude::*;

use crate::{
    cart::{Cart, DurableCartClient},
    catalog::CartView,
    database,
};

#[derive(Clone)]
pub(crate) enum Shop {
    Durable { carts: Durable<Cart, String>, source: String },
    Database(Node),
}

pub(crate) enum AddError {
    /// The idempotency key is invalid, or belongs to another change. A retry would fail too.
    Rejected(String),
    /// The change may have been saved.
    Unavailable(String),
}

impl Shop {
    /// Adds to the count of a product, and returns when that is saved.
    pub(crate) async fn add(
        &self,
        customer: &'static str,
        product: &'static str,
        count: i64,
        idempotency_key: Option<&str>,
    ) -> Result<(), AddError> {
        match self {
            Shop::Durable { carts, .. } => {
                let mut call = carts.via(customer.into()).add(product.into(), count);
                if let Some(key) = idempotency_key {
                    call = call.idempotency_key(key);
                }
                Ok(call.await?)
            }
            Shop::Database(node) => {
                let stored = database::cart(node, customer).call(database::Add(product, count)).await?;
                stored.map_err(AddError::Unavailable)
            }
        }
    }

    /// Returns a cart, and from where it was read.
    pub(crate) async fn show(&self, customer: &'static str) -> Result<(CartView, String), String> {
        let shown = match self {
            Shop::Durable { carts, source } => {
                carts.via(customer.into()).show().await.map(|view| Ok((view, source.clone())))
            }
            // Waits for a process that is being restarted.
            Shop::Database(node) => {
                database::cart(node, customer).call_retry(database::Show, Duration::from_secs(5)).await
            }
        };
        shown.map_err(|error| error.to_string())?
    }

    pub(crate) async fn crash(&self, customer: &'static str) {
        // The call fails when the process has ended.
        let _ = match self {
            Shop::Durable { carts, .. } => carts.via(customer.into()).crash().await,
            Shop::Database(node) => database::cart(node, customer).call(database::Crash).await,
        };
    }

    /// Whether carts expire, and idempotency keys make retries safe. PostgreSQL's carts have neither.
    pub(crate) fn is_durable(&self) -> bool {
        matches!(self, Shop::Durable { .. })
    }
}

impl From<CallError> for AddError {
    fn from(error: CallError) -> AddError {
        match error {
            CallError::NotAccepted { .. } => AddError::Rejected(error.to_string()),
            _ => AddError::Unavailable(error.to_string()),
        }
    }
}
