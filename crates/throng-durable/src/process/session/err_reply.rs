//! Undoes the turn of a handler that has replied with `Err` (U108).
//!
//! Unlike a failure, this keeps the process and the reply. The turn then counts as one that has only read.

use std::mem;

use throng_runtime::CallError;

use super::{
    Output, Session,
    turn::{Turn, Work},
};

#[derive(Clone, Copy)]
pub(super) struct ErrReply {
    pub(super) message: &'static str,
    /// The number of the turn's outputs from before this reply.
    earlier_outputs: usize,
}

impl Session {
    /// Notes that the running handler is about to reply with `Err`.
    pub(crate) fn note_err_reply(&mut self, message: &'static str) {
        if let Some(turn) = &mut self.turn {
            turn.err_reply.get_or_insert(ErrReply { message, earlier_outputs: turn.outputs.len() });
        }
    }

    /// Replaces the reply of the turn's call, whose handler has returned, and undoes that handler.
    pub(crate) fn refuse_handled(&mut self, message: &'static str, error: CallError) {
        self.note_err_reply(message);
        if let Some(turn) = &mut self.turn
            && let Work::Call(own) = turn.work
        {
            turn.replies.retain(|(number, _)| *number != own);
            turn.replies.push((own, Err(error)));
        }
    }

    /// Whether the running handler has asked for any change besides that of its state.
    pub(crate) fn has_requests(&self) -> bool {
        let is_change = |output: &Output| match output {
            Output::Effect(_) | Output::Fallback(_) => true,
            Output::Computed(writes) => writes.has_writes(),
            Output::Reply(..) | Output::DirectReply(_) | Output::Delivered(..) => false,
        };
        self.turn.as_ref().is_some_and(|turn| {
            turn.is_deleted || !turn.writes.is_empty() || turn.outputs.iter().any(is_change)
        })
    }

    /// Removes all changes from the running turn. Returns the outputs to abandon.
    ///
    /// If the turn has changed anything, the deferred replies that it has sent may show that. They fail.
    pub(in crate::process) fn undo_turn(&mut self, has_changes: bool) -> Vec<Output> {
        let turn = self.turn.as_mut().expect("a handler is undone at the end of its turn");
        let Turn { work, is_message, mut replies, outputs, err_reply, .. } = mem::take(turn);
        let earlier_outputs = err_reply.expect("only an `Err` undoes a turn").earlier_outputs;
        assert!(!matches!(work, Work::Delivery(_)), "a stored message has no reply");
        for (number, outcome) in &mut replies {
            let is_own = matches!(work, Work::Call(own) if own == *number);
            if has_changes
                && !is_own
                && let Some(open) = self.open_calls.get(number)
            {
                *outcome = Err(CallError::ReplyDropped { target: open.call.target.clone() });
            }
        }
        let mut abandoned = Vec::new();
        for (index, output) in outputs.into_iter().enumerate() {
            match output {
                Output::DirectReply(_) if !has_changes || index >= earlier_outputs => {
                    turn.outputs.push(output)
                }
                _ => abandoned.push(output),
            }
        }
        turn.work = work;
        turn.is_message = is_message;
        turn.is_read_only = true;
        turn.replies = replies;
        abandoned
    }
}
