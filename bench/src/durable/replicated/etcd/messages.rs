//! The fields of etcd's gRPC messages (API version 3) that the comparison uses.

use prost::Message;

pub(super) const RANGE: &str = "/etcdserverpb.KV/Range";
pub(super) const TXN: &str = "/etcdserverpb.KV/Txn";
pub(super) const LEASE_GRANT: &str = "/etcdserverpb.Lease/LeaseGrant";
/// It takes a stream of requests, which may end after the first.
pub(super) const LEASE_KEEP_ALIVE: &str = "/etcdserverpb.Lease/LeaseKeepAlive";
pub(super) const STATUS: &str = "/etcdserverpb.Maintenance/Status";

/// The value of [`Compare::target`] for the revision of a key's last change.
const TARGET_MOD_REVISION: i32 = 2;

#[derive(Clone, Message)]
pub(super) struct Header {
    #[prost(uint64, tag = "2")]
    pub(super) member_id: u64,
    #[prost(int64, tag = "3")]
    pub(super) revision: i64,
}

/// Reads one key. Without the field `serializable`, the read is linearizable.
#[derive(Clone, Message)]
pub(super) struct RangeRequest {
    #[prost(string, tag = "1")]
    pub(super) key: String,
}

#[derive(Clone, Message)]
pub(super) struct RangeResponse {
    #[prost(message, repeated, tag = "2")]
    pub(super) entries: Vec<KeyValue>,
}

#[derive(Clone, Message)]
pub(super) struct KeyValue {
    #[prost(int64, tag = "3")]
    pub(super) mod_revision: i64,
    #[prost(bytes = "vec", tag = "5")]
    pub(super) value: Vec<u8>,
}

#[derive(Clone, Message)]
pub(super) struct TxnRequest {
    #[prost(message, repeated, tag = "1")]
    compare: Vec<Compare>,
    #[prost(message, repeated, tag = "2")]
    success: Vec<Operation>,
}

/// Without the field `result`, it tests for equality.
#[derive(Clone, Message)]
struct Compare {
    #[prost(int32, tag = "2")]
    target: i32,
    #[prost(string, tag = "3")]
    key: String,
    #[prost(int64, optional, tag = "6")]
    mod_revision: Option<i64>,
}

#[derive(Clone, Message)]
struct Operation {
    #[prost(message, optional, tag = "2")]
    put: Option<Put>,
}

#[derive(Clone, Message)]
struct Put {
    #[prost(string, tag = "1")]
    key: String,
    #[prost(bytes = "vec", tag = "2")]
    value: Vec<u8>,
    /// The id of the lease whose end removes the key, or 0.
    #[prost(int64, tag = "3")]
    lease: i64,
}

#[derive(Clone, Message)]
pub(super) struct TxnResponse {
    #[prost(message, optional, tag = "1")]
    pub(super) header: Option<Header>,
    #[prost(bool, tag = "2")]
    pub(super) succeeded: bool,
}

#[derive(Clone, Message)]
pub(super) struct LeaseRequest {
    /// In seconds.
    #[prost(int64, tag = "1")]
    pub(super) ttl: i64,
}

#[derive(Clone, Message)]
pub(super) struct KeepAliveRequest {
    #[prost(int64, tag = "1")]
    pub(super) id: i64,
}

/// The response to a grant, and to a renewal.
#[derive(Clone, Message)]
pub(super) struct LeaseResponse {
    #[prost(int64, tag = "2")]
    pub(super) id: i64,
    #[prost(int64, tag = "3")]
    pub(super) ttl: i64,
}

#[derive(Clone, Message)]
pub(super) struct StatusRequest {}

#[derive(Clone, Message)]
pub(super) struct StatusResponse {
    #[prost(message, optional, tag = "1")]
    pub(super) header: Option<Header>,
    /// The id of the leader, or 0.
    #[prost(uint64, tag = "4")]
    pub(super) leader: u64,
}

impl TxnRequest {
    /// Writes a key if its last change has this revision. An absent key has the revision 0.
    pub(super) fn compare_and_set(key: String, revision: i64, value: Vec<u8>) -> TxnRequest {
        TxnRequest::put_at(revision, Put { key, value, lease: 0 })
    }

    /// Writes a key under a lease, if the key is absent.
    pub(super) fn create(key: String, value: Vec<u8>, lease: i64) -> TxnRequest {
        TxnRequest::put_at(0, Put { key, value, lease })
    }

    fn put_at(revision: i64, put: Put) -> TxnRequest {
        let compare =
            Compare { target: TARGET_MOD_REVISION, key: put.key.clone(), mod_revision: Some(revision) };
        TxnRequest { compare: vec![compare], success: vec![Operation { put: Some(put) }] }
    }
}
