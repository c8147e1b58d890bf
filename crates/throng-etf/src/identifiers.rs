//! Pids and references, which belong to one start of one node.

use std::sync::Arc;

/// The id of a process in an Erlang cluster.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ErlangPid(Arc<Identifier<u64>>);

/// A value that is unique in an Erlang cluster.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Reference(pub(crate) Arc<Identifier<Box<[u8]>>>);

#[derive(PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Identifier<N> {
    pub(crate) number: N,
    pub(crate) creation: u32,
    pub(crate) node: Box<str>,
}

impl ErlangPid {
    /// Makes a pid. Only its own node may do that, because an invalid pid closes the connection.
    #[doc(hidden)]
    pub fn new(node: &str, creation: u32, number: u64) -> ErlangPid {
        ErlangPid(Arc::new(Identifier { number, creation, node: node.into() }))
    }

    /// Returns the name of its node.
    pub fn node(&self) -> &str {
        &self.0.node
    }

    /// Returns the number that tells the starts of its node apart.
    pub fn creation(&self) -> u32 {
        self.0.creation
    }

    /// Returns its number on its node.
    pub fn number(&self) -> u64 {
        self.0.number
    }
}

impl Reference {
    /// Makes a reference. Only its own node may do that.
    #[doc(hidden)]
    pub fn new(node: &str, creation: u32, number: u64) -> Reference {
        // Erlang allows only 18 bits in the first of the three words, and `phash2` hashes only that word.
        let number = [&(number as u32 % (1 << 18)).to_be_bytes(), &number.to_be_bytes()[..]].concat().into();
        Reference(Arc::new(Identifier { number, creation, node: node.into() }))
    }

    /// Returns the name of its node.
    pub fn node(&self) -> &str {
        &self.0.node
    }
}
