//! The nightly report: mails the sales of the day before to the staff.

use throng::jobs::{Job, JobCtx, JobResult};

use crate::order::{Stage, euros};
use crate::{accounts::Mail, shop::Shop};

pub(crate) const TIME_ZONE: &str = "Europe/Berlin";

#[derive(serde::Serialize, serde::Deserialize)]
pub(crate) struct Report;

impl Job for Report {
    const NAME: &str = "report";
    type Env = Shop;
    type Output = String;

    async fn run(self, shop: &Shop, job: &JobCtx) -> JobResult<String> {
        let date = |time| jiff::Timestamp::try_from(time)?.in_tz(TIME_ZONE).map(|time| time.date());
        let day = date(job.tick().ok_or("a report needs its schedule")?)?.yesterday()?;
        let mut sales = Vec::new();
        let mut states = shop.orders.states();
        while let Some((_, saved)) = states.next().await.transpose()? {
            let Some(order) = saved.details else { continue };
            if order.stage == Stage::Delivered && date(order.placed_at)? == day {
                sales.push(order.cents);
            }
        }
        let text = format!("Delivered: {}. Revenue: {}.", sales.len(), euros(sales.iter().sum()));
        for to in shop.staff.clone() {
            let subject = format!("The sales of {day}");
            let idempotency_key = format!("report {day} {to}");
            shop.mailer.send(Mail { to, subject, text: text.clone(), idempotency_key }).await?;
        }
        Ok(text)
    }
}
