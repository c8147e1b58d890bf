//! The process groups of Erlang's `pg`.

mod groups;
mod scope;

use std::{fmt, sync::Arc};

use serde::Serialize;
use throng_etf::{ErlangPid, Term, TermError, to_term};

pub(crate) use self::scope::{Scope, Scopes};
use crate::Erlang;

/// A scope of Erlang's `pg`, from [`Erlang::pg`].
///
/// Its members are those of this node and of the connected Erlang nodes, not those of other Throng nodes. The
/// members of a node appear shortly after it has connected.
///
/// ```
/// # use throng_erlang::{Atom, Erlang, ErlangPid};
/// # async fn example(erlang: Erlang, me: ErlangPid) -> Result<(), Box<dyn std::error::Error>> {
/// let pg = erlang.pg("pg");
/// pg.join(Atom::new("printers"), &me)?;
/// for printer in pg.members(Atom::new("printers")) {
///     erlang.process(&printer).send("a new printer is here").await?;
/// }
/// # Ok(()) }
/// ```
#[derive(Clone)]
pub struct Pg {
    erlang: Erlang,
    pub(crate) scope: Arc<Scope>,
}

/// Why a process has not joined a group.
#[derive(Clone, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum GroupError {
    /// The pid is not the result of [`Erlang::pid`] for a running process.
    #[error("{0} cannot join the group, because it is not a running process of this node")]
    NoProcess(ErlangPid),
    /// The group cannot be converted into a term.
    #[error("the name of the group is invalid: {0}")]
    Group(TermError),
}

impl From<TermError> for GroupError {
    fn from(error: TermError) -> Self {
        Self::Group(error)
    }
}

impl Erlang {
    /// Takes part in a scope of `pg` from now on. The default scope of Erlang is `pg`.
    ///
    /// # Panics
    ///
    /// The name has more than 255 characters.
    pub fn pg(&self, scope: &str) -> Pg {
        Pg { erlang: self.clone(), scope: self.shared.scopes.open(&self.shared, scope) }
    }
}

impl Pg {
    /// Adds a process of this node to a group, until it leaves or ends. As in Erlang, it can join several
    /// times.
    ///
    /// # Errors
    ///
    /// The process has ended or belongs to another node, or the group is not a valid term.
    pub fn join(&self, group: impl Serialize, member: &ErlangPid) -> Result<(), GroupError> {
        let has_joined = self.scope.join(&self.erlang.shared, to_term(&group)?, member);
        if has_joined { Ok(()) } else { Err(GroupError::NoProcess(member.clone())) }
    }

    /// Removes a process of this node from a group once. Returns whether it was a member.
    pub fn leave(&self, group: impl Serialize, member: &ErlangPid) -> bool {
        to_term(&group).is_ok_and(|group| self.scope.leave(group, member))
    }

    /// Returns the members of a group.
    pub fn members(&self, group: impl Serialize) -> Vec<ErlangPid> {
        to_term(&group).map_or_else(|_| Vec::new(), |group| self.scope.members(&group))
    }

    /// Returns the groups that have a member.
    pub fn groups(&self) -> Vec<Term> {
        self.scope.groups()
    }
}

impl fmt::Debug for Pg {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Pg").field(&self.scope.name).finish()
    }
}
