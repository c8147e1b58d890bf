//! Equality of terms, and an order for sorted maps. The order is not Erlang's.

use std::cmp::Ordering;

use crate::Term;

impl Ord for Term {
    fn cmp(&self, other: &Term) -> Ordering {
        match (self, other) {
            (Term::Atom(a), Term::Atom(b)) => a.cmp(b),
            (Term::Integer(a), Term::Integer(b)) => a.cmp(b),
            // Before OTP 27, 0.0 and -0.0 are the same key.
            (Term::Float(a), Term::Float(b)) => a.partial_cmp(b).unwrap_or_else(|| a.total_cmp(b)),
            (Term::Binary(a), Term::Binary(b)) => a.cmp(b),
            (Term::Tuple(a), Term::Tuple(b)) | (Term::List(a), Term::List(b)) => a.cmp(b),
            (Term::ImproperList(a, a_tail), Term::ImproperList(b, b_tail)) => (a, a_tail).cmp(&(b, b_tail)),
            (Term::Map(a), Term::Map(b)) => a.len().cmp(&b.len()).then_with(|| by_key(a).cmp(&by_key(b))),
            (Term::Pid(a), Term::Pid(b)) => a.cmp(b),
            (Term::Reference(a), Term::Reference(b)) => a.cmp(b),
            (Term::Opaque(a), Term::Opaque(b)) => a.cmp(b),
            _ => rank(self).cmp(&rank(other)),
        }
    }
}

impl PartialOrd for Term {
    fn partial_cmp(&self, other: &Term) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Term {
    fn eq(&self, other: &Term) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Term {}

pub(crate) fn by_key(pairs: &[(Term, Term)]) -> Vec<&(Term, Term)> {
    let mut sorted = Vec::from_iter(pairs);
    sorted.sort_unstable_by_key(|(key, _)| key);
    sorted
}

fn rank(term: &Term) -> u8 {
    match term {
        Term::Integer(..) => 0,
        Term::Float(..) => 1,
        Term::Atom(..) => 2,
        Term::Reference(..) => 3,
        Term::Opaque(..) => 4,
        Term::Pid(..) => 5,
        Term::Tuple(..) => 6,
        Term::Map(..) => 7,
        Term::List(..) => 8,
        Term::ImproperList(..) => 9,
        Term::Binary(..) => 10,
    }
}
