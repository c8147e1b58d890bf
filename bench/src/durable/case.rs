//! The cases that are measured (pure).

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Case {
    /// One thread overwrites a block of a file, and syncs it.
    Syncs,
    /// Each transaction is followed by `mnesia:sync_log`, which syncs for one caller at a time.
    Mnesia,
    /// The callers sync Mnesia's log directly, so that those who wait share one sync.
    MnesiaSharedSyncs,
    /// Each caller has a durable process of its own.
    Keys,
    Table,
    Timers,
    Reads,
    OneKey,
    OneCaller,
}

impl Case {
    /// In the order of a round. Cases whose ratio has a target are close to each other.
    pub(super) const ALL: [Case; 9] = [
        Case::Table,
        Case::Mnesia,
        Case::MnesiaSharedSyncs,
        Case::Keys,
        Case::Timers,
        Case::Reads,
        Case::OneKey,
        Case::OneCaller,
        Case::Syncs,
    ];

    /// Its name on the command line and in the progress.
    pub(super) fn word(self) -> &'static str {
        match self {
            Case::Syncs => "syncs",
            Case::Mnesia => "mnesia",
            Case::MnesiaSharedSyncs => "mnesia-shared-syncs",
            Case::Keys => "keys",
            Case::Table => "table",
            Case::Timers => "timers",
            Case::Reads => "reads",
            Case::OneKey => "one-key",
            Case::OneCaller => "one-caller",
        }
    }

    pub(super) fn by_word(word: &str) -> Option<Case> {
        Case::ALL.into_iter().find(|case| case.word() == word)
    }
}
