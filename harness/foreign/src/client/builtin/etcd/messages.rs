//! The messages of etcd's `rpc.proto` and `kv.proto`, with the fields that the client needs.
//!
//! The alternatives of a `oneof` are optional fields here, and keys and values that the client sends are strings. Both have the same
//! encoding.

use prost::Message;

/// The values of `Compare.target`.
pub(super) const MOD_REVISION: i32 = 2;
pub(super) const VALUE: i32 = 3;

/// A value of `Event.type`.
pub(super) const DELETE: i32 = 1;

#[derive(Message)]
pub(crate) struct ResponseHeader {
    #[prost(int64, tag = 3)]
    pub(crate) revision: i64,
}

#[derive(Message)]
pub(crate) struct KeyValue {
    #[prost(bytes, tag = 1)]
    pub(crate) key: Vec<u8>,
    #[prost(int64, tag = 3)]
    pub(crate) mod_revision: i64,
    #[prost(bytes, tag = 5)]
    pub(crate) value: Vec<u8>,
}

#[derive(Message)]
pub(super) struct RangeRequest {
    #[prost(string, tag = 1)]
    pub(super) key: String,
    #[prost(bool, tag = 7)]
    pub(super) serializable: bool,
}

#[derive(Message)]
pub(crate) struct RangeResponse {
    #[prost(message, tag = 1)]
    pub(crate) header: Option<ResponseHeader>,
    #[prost(message, repeated, tag = 2)]
    pub(crate) kvs: Vec<KeyValue>,
}

#[derive(Message)]
pub(super) struct PutRequest {
    #[prost(string, tag = 1)]
    pub(super) key: String,
    #[prost(string, tag = 2)]
    pub(super) value: String,
    #[prost(int64, tag = 3)]
    pub(super) lease: i64,
}

#[derive(Message)]
pub(crate) struct PutResponse {
    #[prost(message, tag = 1)]
    pub(crate) header: Option<ResponseHeader>,
}

#[derive(Message)]
pub(super) struct DeleteRangeRequest {
    #[prost(string, tag = 1)]
    pub(super) key: String,
}

#[derive(Message)]
pub(super) struct DeleteRangeResponse {
    #[prost(message, tag = 1)]
    pub(super) header: Option<ResponseHeader>,
    #[prost(int64, tag = 2)]
    pub(super) deleted: i64,
}

#[derive(Message)]
pub(super) struct TxnRequest {
    #[prost(message, repeated, tag = 1)]
    pub(super) compare: Vec<Compare>,
    #[prost(message, repeated, tag = 2)]
    pub(super) success: Vec<RequestOp>,
    #[prost(message, repeated, tag = 3)]
    pub(super) failure: Vec<RequestOp>,
}

#[derive(Message)]
pub(super) struct Compare {
    #[prost(int32, tag = 2)]
    pub(super) target: i32,
    #[prost(string, tag = 3)]
    pub(super) key: String,
    #[prost(int64, optional, tag = 6)]
    pub(super) mod_revision: Option<i64>,
    #[prost(string, optional, tag = 7)]
    pub(super) value: Option<String>,
}

#[derive(Message)]
pub(super) struct RequestOp {
    #[prost(message, tag = 1)]
    pub(super) range: Option<RangeRequest>,
    #[prost(message, tag = 2)]
    pub(super) put: Option<PutRequest>,
    #[prost(message, tag = 3)]
    pub(super) delete_range: Option<DeleteRangeRequest>,
}

#[derive(Message)]
pub(crate) struct TxnResponse {
    #[prost(message, tag = 1)]
    pub(crate) header: Option<ResponseHeader>,
    #[prost(bool, tag = 2)]
    pub(crate) succeeded: bool,
    #[prost(message, repeated, tag = 3)]
    pub(crate) responses: Vec<ResponseOp>,
}

#[derive(Message)]
pub(crate) struct ResponseOp {
    #[prost(message, tag = 1)]
    pub(crate) range: Option<RangeResponse>,
}

#[derive(Message)]
pub(super) struct WatchRequest {
    #[prost(message, tag = 1)]
    pub(super) create: Option<WatchCreateRequest>,
    #[prost(message, tag = 3)]
    pub(super) progress: Option<()>,
}

#[derive(Message)]
pub(super) struct WatchCreateRequest {
    #[prost(string, tag = 1)]
    pub(super) key: String,
    #[prost(bytes, tag = 2)]
    pub(super) range_end: Vec<u8>,
    #[prost(int64, tag = 3)]
    pub(super) start_revision: i64,
}

#[derive(Message)]
pub(super) struct WatchResponse {
    #[prost(message, tag = 1)]
    pub(super) header: Option<ResponseHeader>,
    #[prost(bool, tag = 3)]
    pub(super) created: bool,
    #[prost(bool, tag = 4)]
    pub(super) canceled: bool,
    #[prost(int64, tag = 5)]
    pub(super) compact_revision: i64,
    #[prost(string, tag = 6)]
    pub(super) cancel_reason: String,
    #[prost(message, repeated, tag = 11)]
    pub(super) events: Vec<Event>,
}

#[derive(Message)]
pub(super) struct Event {
    #[prost(int32, tag = 1)]
    pub(super) kind: i32,
    #[prost(message, tag = 2)]
    pub(super) kv: Option<KeyValue>,
}

#[derive(Message)]
pub(super) struct LeaseGrantRequest {
    #[prost(int64, tag = 1)]
    pub(super) ttl: i64,
}

#[derive(Message)]
pub(super) struct LeaseKeepAliveRequest {
    #[prost(int64, tag = 1)]
    pub(super) id: i64,
}

/// The response to both requests for a lease.
#[derive(Message)]
pub(super) struct LeaseResponse {
    #[prost(int64, tag = 2)]
    pub(super) id: i64,
    #[prost(int64, tag = 3)]
    pub(super) ttl: i64,
}

#[derive(Message)]
pub(super) struct AuthenticateRequest {
    #[prost(string, tag = 1)]
    pub(super) name: String,
    #[prost(string, tag = 2)]
    pub(super) password: String,
}

#[derive(Message)]
pub(crate) struct AuthenticateResponse {
    #[prost(string, tag = 2)]
    pub(crate) token: String,
}
