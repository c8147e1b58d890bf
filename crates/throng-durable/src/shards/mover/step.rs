//! Decides the next step of a move from the records of its two shards. Pure.

use crate::{
    shards::{
        format::{Move, Phase, ShardRecord},
        slot_map::Slots,
        view::KnownRecord,
    },
    store::StoreError,
};

pub(in crate::shards) enum Step<'a> {
    /// Replaces this record of a shard.
    Replace(&'a KnownRecord, Box<ShardRecord>),
    /// Continues the scan, or hands over some of these slots.
    Copy {
        target: &'a KnownRecord,
        slots: Slots,
    },
    /// Removes what the move has left on a shard.
    Clean(&'a KnownRecord),
    End,
}

/// The target's record, or why it cannot be read.
type Target<'a> = Result<&'a KnownRecord, StoreError>;

impl<'a> Step<'a> {
    /// Decides by the source's progress. The target's record has to be read after the source's.
    pub(in crate::shards) fn next(
        planned: &Move,
        is_cancelled: bool,
        source: &'a KnownRecord,
        target: Target<'a>,
    ) -> Result<Step<'a>, StoreError> {
        if source.record.last_move > planned.id {
            // The plan is outdated, and the source's slots say nothing about this move any more.
            return Ok(Step::End);
        }
        let has_begun = source.record.last_move == planned.id;
        let is_sending = source.record.phase_in(planned.id) == Some(Phase::Sending);
        match (has_begun, is_cancelled) {
            (false, false) => Ok(Step::before_sending(planned, source, target?)),
            // Records the move's id without a phase, so that no other mover can start sending.
            (false, true) => Ok(Step::begin(source, planned, None)),
            (true, false) if is_sending => Step::while_sending(planned, source, target),
            (true, true) if is_sending => Ok(Step::begin_or_continue_cleaning(source)),
            (true, _) => Step::after_sending(planned, source, target),
        }
    }

    /// The target begins first, so that it expects all that the source sends.
    fn before_sending(planned: &Move, source: &'a KnownRecord, target: &'a KnownRecord) -> Step<'a> {
        if target.record.last_move < planned.id {
            Step::begin(target, planned, Some(Phase::Receiving))
        } else {
            Step::begin(source, planned, Some(Phase::Sending))
        }
    }

    fn while_sending(
        planned: &Move,
        source: &'a KnownRecord,
        target: Target<'a>,
    ) -> Result<Step<'a>, StoreError> {
        let slots = source.record.slots_to_send(planned);
        if slots.is_empty() {
            return Ok(Step::begin_or_continue_cleaning(source));
        }
        if !source.record.frozen.is_empty() {
            // The mover that has frozen them may have died. If it lives, its handover conflicts.
            return Ok(Step::replace(source, source.record.thawed()));
        }
        let target = target?;
        let is_receiving = target.record.phase_in(planned.id) == Some(Phase::Receiving);
        let adopted = target.record.maps.slots_of(&planned.durable, &planned.to);
        if !is_receiving || !slots.is_disjoint(&adopted) {
            // Another mover has got further since the source's record was read.
            let name = &planned.to;
            return Err(StoreError::unavailable(format_args!("shard {name:?} does not expect the slots")));
        }
        Ok(Step::Copy { target, slots })
    }

    /// The target ends its part first, and then the source cleans.
    ///
    /// A cancelled move can end without its target, if no slot was handed over. The coordinator removes the
    /// copies when the target is back.
    fn after_sending(
        planned: &Move,
        source: &'a KnownRecord,
        target: Target<'a>,
    ) -> Result<Step<'a>, StoreError> {
        let unsent = source.record.slots_to_send(planned);
        let has_sent_any = unsent != planned.slots;
        let takes_part = |known: &KnownRecord| known.record.phase_in(planned.id).is_some();
        match target {
            Ok(target) if takes_part(target) && unsent.is_empty() => {
                Ok(Step::replace(target, target.record.finished()))
            }
            Ok(target) if takes_part(target) => Ok(Step::begin_or_continue_cleaning(target)),
            Err(error) if has_sent_any => Err(error),
            _ if takes_part(source) => Ok(Step::Clean(source)),
            _ => Ok(Step::End),
        }
    }

    /// Begins a shard's part, once it has cleaned up after its previous move.
    fn begin(known: &'a KnownRecord, planned: &Move, phase: Option<Phase>) -> Step<'a> {
        if known.record.transfer.is_some() {
            return Step::begin_or_continue_cleaning(known);
        }
        Step::replace(known, known.record.beginning(planned, phase))
    }

    pub(in crate::shards) fn begin_or_continue_cleaning(known: &'a KnownRecord) -> Step<'a> {
        match known.record.phase() {
            Some(Phase::Cleaning) => Step::Clean(known),
            _ => Step::replace(known, known.record.cleaning()),
        }
    }

    fn replace(known: &'a KnownRecord, record: ShardRecord) -> Step<'a> {
        Step::Replace(known, Box::new(record))
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::Instant;

    use super::*;
    use crate::{shards::HOME, store::Revision};

    fn describe(
        planned: &Move,
        is_cancelled: bool,
        source: &ShardRecord,
        target: Option<&ShardRecord>,
    ) -> String {
        let known = |shard: &str, record: &ShardRecord| KnownRecord {
            shard: shard.into(),
            record: record.clone(),
            revision: None,
            seen: Instant::now(),
        };
        let source = known("source", source);
        let target = target.map(|record| known("target", record));
        match Step::next(planned, is_cancelled, &source, target.as_ref().ok_or(StoreError::Overloaded)) {
            Ok(Step::Replace(known, record)) => format!("{}: {:?}", known.shard, record.phase()),
            Ok(Step::Copy { slots, .. }) => format!("copy {slots:?}"),
            Ok(Step::Clean(known)) => format!("clean {}", known.shard),
            Ok(Step::End) => "end".to_owned(),
            Err(_) => "wait".to_owned(),
        }
    }

    #[test]
    fn z7_each_step_follows_from_the_two_records() {
        let planned = Move {
            id: 1,
            durable: "carts".into(),
            from: HOME.into(),
            to: "two".into(),
            slots: [0, 1].into(),
        };
        let send = |source: &ShardRecord, slot| {
            source.freezing(&planned, [slot].into()).handing_over(&planned, Revision(9), Revision(9))
        };
        let idle = ShardRecord::default();
        let receiving = idle.beginning(&planned, Some(Phase::Receiving));
        let sending = idle.beginning(&planned, Some(Phase::Sending));
        let frozen = sending.freezing(&planned, [0].into());
        let half_sent = send(&sending, 0);
        let half_received = receiving.learning("two", &half_sent.maps);
        let sent = send(&half_sent, 1);
        let received = receiving.learning("two", &sent.maps);
        let overtaken = ShardRecord { last_move: 2, ..sending.clone() };
        // The source, the target, the next step, and the next step after a cancellation.
        let cases = [
            (&idle, Some(&idle), "target: Some(Receiving)", "source: None"),
            (&idle, None, "wait", "source: None"),
            (&idle, Some(&receiving), "source: Some(Sending)", "source: None"),
            (&sending, Some(&receiving), "copy {0, 1}", "source: Some(Cleaning)"),
            (&sending, Some(&half_received), "wait", "source: Some(Cleaning)"),
            (&frozen, None, "source: Some(Sending)", "source: Some(Cleaning)"),
            (&half_sent, Some(&half_received), "copy {1}", "source: Some(Cleaning)"),
            (&sent, Some(&received), "source: Some(Cleaning)", "source: Some(Cleaning)"),
            (&sent.cleaning(), Some(&received), "target: None", "target: None"),
            (&sent.cleaning(), Some(&received.finished()), "clean source", "clean source"),
            (&sent.cleaning().finished(), Some(&received.finished()), "end", "end"),
            (&sending.cleaning(), Some(&receiving.cleaning()), "clean target", "clean target"),
            (&sending.cleaning(), None, "clean source", "clean source"),
            (&half_sent.cleaning(), None, "wait", "wait"),
            (&overtaken, Some(&receiving), "end", "end"),
        ];
        for (row, (source, target, usual, cancelled)) in cases.into_iter().enumerate() {
            let steps = [false, true].map(|is_cancelled| describe(&planned, is_cancelled, source, target));
            assert_eq!(steps, [usual, cancelled], "row {row}");
        }
    }
}
