//! The pages of the examples in Chromium. CI runs only the pages that show rules, and the dashboard.

use super::{Example, Profile, Step, Work};
use crate::tools::Tool;

pub(super) fn steps() -> Vec<Step> {
    vec![
        Step {
            name: "rooms-page",
            about: "the page of `rooms --cluster 3` in headless Chromium: each message arrives once through kills; keyboard, phones",
            needs: &[Tool::Node, Tool::Npm, Tool::Chromium],
            work: Work::Scripts { example: Example::Rooms, profile: Profile::Test, scripts: &["page.mjs"] },
        },
        Step {
            name: "iex",
            about: "`iex` calls the example `with-elixir`, and chats with its page in headless Chromium",
            needs: &[Tool::Elixir, Tool::Node, Tool::Npm, Tool::Chromium],
            work: Work::Scripts {
                example: Example::WithElixir,
                profile: Profile::Test,
                scripts: &["demo.mjs"],
            },
        },
        Step {
            name: "carts-page",
            about: "the page of the carts in headless Chromium: clicks are retried while the program is down, and count once",
            needs: &[Tool::Node, Tool::Npm, Tool::Chromium],
            work: Work::Scripts { example: Example::Carts, profile: Profile::Test, scripts: &["page.mjs"] },
        },
        Step {
            name: "bank-page",
            about: "the pages of the bank in headless Chromium: the total stays, and the dashboard shows a stopped projection",
            needs: &[Tool::Node, Tool::Npm, Tool::Chromium],
            work: Work::Scripts { example: Example::Bank, profile: Profile::Test, scripts: &["page.mjs"] },
        },
        Step {
            name: "delivery-page",
            about: "the pages of the delivery service in headless Chromium: sign-up, orders, the staff's list, a courier's ride, erasure",
            needs: &[Tool::Node, Tool::Npm, Tool::Chromium],
            work: Work::Scripts {
                example: Example::Delivery,
                profile: Profile::Test,
                scripts: &["pages.mjs"],
            },
        },
        Step {
            name: "desk-page",
            about: "the pages of the help desk in headless Chromium: the inbox, invitations, answers with files, an import, erasure",
            needs: &[Tool::Node, Tool::Npm, Tool::Chromium],
            work: Work::Scripts { example: Example::Desk, profile: Profile::Test, scripts: &["pages.mjs"] },
        },
        Step {
            name: "orders-page",
            about: "the page of the orders in headless Chromium: the bank stops, a stage is killed, and bad orders become dead letters",
            needs: &[Tool::Node, Tool::Npm, Tool::Chromium],
            work: Work::Scripts { example: Example::Orders, profile: Profile::Test, scripts: &["page.mjs"] },
        },
        Step {
            name: "durable-chat",
            about: "the chat with durable rooms on three nodes: the npm package `phoenix`, and its page while nodes are killed",
            needs: &[Tool::Node, Tool::Npm, Tool::Chromium],
            work: Work::Scripts { example: Example::Chat, profile: Profile::Test, scripts: &["durable.mjs"] },
        },
        Step {
            name: "board",
            about: "the task board in headless Chromium: three nodes restart under a half-filled form; keyboard, phones",
            needs: &[Tool::Node, Tool::Npm, Tool::Chromium],
            work: Work::Scripts { example: Example::Board, profile: Profile::Test, scripts: &["page.mjs"] },
        },
        Step {
            name: "bottleneck",
            about: "the slow step of `words --live` is found on the dashboard, in headless Chromium",
            needs: &[Tool::Node, Tool::Npm, Tool::Chromium],
            work: Work::Scripts { example: Example::Words, profile: Profile::Test, scripts: &["live.mjs"] },
        },
        Step {
            name: "trouble",
            about: "the guide's commands name the lines of the shop's faults in an optimised build too",
            needs: &[Tool::Node, Tool::Npm],
            work: Work::Scripts {
                example: Example::Trouble,
                profile: Profile::Optimized,
                scripts: &["commands.mjs"],
            },
        },
        Step {
            name: "page",
            about: "the chat's page in headless Chromium: names, input, keyboard, screen readers, phones, contrast",
            needs: &[Tool::Node, Tool::Npm, Tool::Chromium],
            work: Work::Scripts { example: Example::Chat, profile: Profile::Test, scripts: &["page.mjs"] },
        },
    ]
}
