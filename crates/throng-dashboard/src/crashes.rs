//! Finds the crash report of an incident (pure).

use throng_runtime::CrashReport;

use crate::recorder::{Incident, Kind};

/// The parts of a crash report that identify it in incidents.
#[derive(Debug)]
pub(crate) struct Crash {
    pub(crate) process: String,
    runs: String,
    supervisor: Option<String>,
    /// Its label and name, either of which may be its child id.
    child: [Option<String>; 2],
}

impl From<&CrashReport> for Crash {
    fn from(report: &CrashReport) -> Self {
        Crash {
            process: report.process.to_string(),
            runs: report.runs.to_owned(),
            supervisor: report.ancestors.first().map(|parent| parent.pid.to_string()),
            child: [report.label.as_deref(), report.name.as_deref()].map(|name| name.map(str::to_owned)),
        }
    }
}

/// The report of an incident's crash, or the newest similar one, as not every crash has a report. `crashes`
/// start with the newest.
pub(crate) fn find_report<'a>(incident: &Incident, crashes: &'a [Crash]) -> Option<&'a Crash> {
    let newest = |is_it: &dyn Fn(&Crash) -> bool| crashes.iter().find(|crash| is_it(crash));
    match incident.kind {
        Kind::Crashed => newest(&|crash| crash.process == incident.process)
            .or_else(|| newest(&|crash| crash.runs == incident.who)),
        Kind::Restarted | Kind::NotRestarted | Kind::GaveUp => newest(&|crash| {
            let is_named_so =
                crash.runs == incident.who || crash.child.iter().flatten().any(|name| *name == incident.who);
            is_named_so && crash.supervisor.as_ref() == Some(&incident.process)
        }),
        Kind::BlockedThread
        | Kind::Opened
        | Kind::Overloaded
        | Kind::Disconnected
        | Kind::MemberFailed
        | Kind::ServerError => None,
    }
}

#[cfg(test)]
mod tests {
    use std::time::SystemTime;

    use super::*;

    fn crash(process: &str, runs: &str, supervisor: &str, name: &str) -> Crash {
        let (supervisor, name) = (Some(supervisor.to_owned()), Some(name.to_owned()));
        Crash { process: process.to_owned(), runs: runs.to_owned(), supervisor, child: [name, None] }
    }

    fn incident(kind: Kind, process: &str, who: &str) -> Incident {
        Incident::new(kind, process.to_owned(), who.to_owned(), String::new(), SystemTime::UNIX_EPOCH)
    }

    #[test]
    fn an_incident_without_a_report_has_the_latest_similar_one() {
        let crashes = [
            crash("<4.1>", "shop::Import", "<1.1>", "orders"),
            crash("<3.1>", "shop::Import", "<2.1>", "orders"),
            crash("<3.0>", "shop::Mails", "<1.1>", "mails"),
        ];
        for (kind, process, who, expected) in [
            (Kind::Crashed, "<3.1>", "shop::Import", Some("<3.1>")),
            (Kind::Crashed, "<9.9>", "shop::Import", Some("<4.1>")),
            (Kind::Crashed, "<9.9>", "shop::Prices", None),
            (Kind::Restarted, "<2.1>", "orders", Some("<3.1>")),
            (Kind::GaveUp, "<1.1>", "shop::Mails", Some("<3.0>")),
            (Kind::Restarted, "<2.1>", "mails", None),
            (Kind::BlockedThread, "<4.1>", "shop::Import", None),
        ] {
            let found = find_report(&incident(kind, process, who), &crashes);
            assert_eq!(found.map(|crash| &*crash.process), expected, "{kind:?} {process} {who}");
        }
    }
}
