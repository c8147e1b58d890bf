//! Limits the recursion of the decoder.

use std::{hint::black_box, ptr};

use crate::{
    DEPTH_MAX,
    error::{Cause, Error},
};

pub(crate) struct Limit {
    levels_left: usize,
    /// Where the stack began, and the bytes of it that may be used. The size of a level depends on the type and on
    /// the build, so thousands of levels cannot be limited by their number alone.
    stack: Option<(usize, usize)>,
}

impl Limit {
    pub(crate) const NORMAL: Limit = Limit { levels_left: DEPTH_MAX, stack: None };

    pub(crate) fn deep(levels_max: usize, stack_bytes_max: usize) -> Limit {
        Limit { levels_left: levels_max, stack: Some((stack_position(), stack_bytes_max)) }
    }

    #[inline]
    pub(super) fn descend(&mut self) -> Result<(), Error> {
        let is_stack_used = |(start, bytes_max): (usize, usize)| stack_position().abs_diff(start) > bytes_max;
        if self.levels_left == 0 || self.stack.is_some_and(is_stack_used) {
            return Err(Cause::TooDeep.into());
        }
        self.levels_left -= 1;
        Ok(())
    }

    #[inline]
    pub(super) fn ascend(&mut self) {
        self.levels_left += 1;
    }
}

#[inline(never)]
fn stack_position() -> usize {
    let local = 0_u8;
    ptr::from_ref(black_box(&local)).addr()
}
