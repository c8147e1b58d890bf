//! Fault: locks a mutex that it holds already, so that an `.await` never ends.

use throng::prelude::*;
use tokio::sync::Mutex;

pub(crate) struct Invoices {
    ledger: Mutex<Vec<String>>,
}

impl GenServer for Invoices {
    type Args = ();

    async fn init((): (), ctx: &mut Ctx<Self>) -> Init<Self> {
        for _ in 0..3 {
            ctx.me().cast(Write)?;
        }
        Ok(Invoices { ledger: Mutex::default() })
    }
}

#[derive(Message)]
pub(crate) struct Write;

impl Handler<Write> for Invoices {
    async fn handle(&mut self, _: Write, _: &mut Ctx<Self>) -> Handled<Write> {
        add_invoice(&self.ledger).await;
        Ok(())
    }
}

async fn add_invoice(ledger: &Mutex<Vec<String>>) {
    let mut invoices = ledger.lock().await;
    let title = title(ledger).await;
    invoices.push(title);
}

async fn title(ledger: &Mutex<Vec<String>>) -> String {
    format!("Invoice {}", next_number(ledger).await)
}

async fn next_number(ledger: &Mutex<Vec<String>>) -> usize {
    ledger.lock().await.len() + 1
}
