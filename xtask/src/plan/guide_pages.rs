//! The steps that each follow one page of the guide as typed, with builds of their own.

use super::{Invocation, Program, Step, Work, invocation::ignored_tests};
use crate::tools::Tool;

pub(super) fn steps() -> Vec<Step> {
    vec![
        Step {
            name: "chat-tutorial",
            about: "the tutorial of a chat runs as typed, from an empty folder to three nodes in Chromium",
            needs: &[Tool::Node, Tool::Npm, Tool::Chromium],
            work: Work::Tests(vec![ignored_tests("cli", "new_project::chat_tutorial::")]),
        },
        Step {
            name: "one-machine",
            about: "\"Production on one machine\" runs as typed in containers with systemd and Caddy: a deploy, the next, its rollback, and three machines behind HAProxy",
            needs: &[Tool::Node, Tool::Npm, Tool::Iproute, Tool::SystemdNspawn, Tool::Debootstrap],
            work: Work::If {
                probe: Invocation::new(Program::Unshare, "--mount --pid --net --fork true"),
                reason: "only root can boot containers",
                then: Box::new(Work::Tests(vec![ignored_tests("cli", "new_project::one_machine::")])),
            },
        },
    ]
}
