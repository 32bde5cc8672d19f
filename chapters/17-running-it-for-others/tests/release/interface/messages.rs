//! The messages that `ch15_etcd_clients` generates from etcd's API.

use ch15_etcd_clients::proto::{authpb, etcdserverpb as pb, mvccpb, v3electionpb, v3lockpb};

fn messages() {
    choice!(authpb::permission::Type { Read, Write, Readwrite });
    message!(authpb::UserAddOptions { no_password });
    message!(authpb::User { name, password, roles, options });
    message!(authpb::Permission { perm_type, key, range_end });
    message!(authpb::Role { name, key_permission });
    choice!(mvccpb::event::EventType { Put, Delete });
    message!(mvccpb::KeyValue { key, create_revision, mod_revision, version, value, lease });
    message!(mvccpb::Event { r#type, kv, prev_kv });
    choice!(pb::range_request::SortOrder { None, Ascend, Descend });
    choice!(pb::range_request::SortTarget { Key, Version, Create, Mod, Value });
    choice!(pb::request_op::Request { RequestRange, RequestPut, RequestDeleteRange, RequestTxn });
    choice!(pb::response_op::Response { ResponseRange, ResponsePut, ResponseDeleteRange, ResponseTxn });
    choice!(pb::compare::CompareResult { Equal, Greater, Less, NotEqual });
    choice!(pb::compare::CompareTarget { Version, Create, Mod, Value, Lease });
    choice!(pb::compare::TargetUnion { Version, CreateRevision, ModRevision, Value, Lease });
    choice!(pb::watch_request::RequestUnion { CreateRequest, CancelRequest, ProgressRequest });
    choice!(pb::watch_create_request::FilterType { Noput, Nodelete });
    choice!(pb::alarm_request::AlarmAction { Get, Activate, Deactivate });
    choice!(pb::downgrade_request::DowngradeAction { Validate, Enable, Cancel });
    message!(pb::ResponseHeader { cluster_id, member_id, revision, raft_term });
    message!(pb::RangeRequest {
        key, range_end, limit, revision, sort_order, sort_target, serializable, keys_only,
        count_only, min_mod_revision, max_mod_revision, min_create_revision, max_create_revision,
    });
    message!(pb::RangeResponse { header, kvs, more, count });
    message!(pb::PutRequest { key, value, lease, prev_kv, ignore_value, ignore_lease });
    message!(pb::PutResponse { header, prev_kv });
    message!(pb::DeleteRangeRequest { key, range_end, prev_kv });
    message!(pb::DeleteRangeResponse { header, deleted, prev_kvs });
    message!(pb::RequestOp { request });
    message!(pb::ResponseOp { response });
    message!(pb::Compare { result, target, key, range_end, target_union });
    message!(pb::TxnRequest { compare, success, failure });
    message!(pb::TxnResponse { header, succeeded, responses });
    message!(pb::CompactionRequest { revision, physical });
    message!(pb::CompactionResponse { header });
    message!(pb::HashRequest {});
    message!(pb::HashKvRequest { revision });
    message!(pb::HashKvResponse { header, hash, compact_revision, hash_revision });
    message!(pb::HashResponse { header, hash });
    message!(pb::SnapshotRequest {});
    message!(pb::SnapshotResponse { header, remaining_bytes, blob, version });
    message!(pb::WatchRequest { request_union });
    message!(pb::WatchCreateRequest {
        key, range_end, start_revision, progress_notify, filters, prev_kv, watch_id, fragment,
    });
    message!(pb::WatchCancelRequest { watch_id });
    message!(pb::WatchProgressRequest {});
    message!(pb::WatchResponse {
        header, watch_id, created, canceled, compact_revision, cancel_reason, fragment, events,
    });
    message!(pb::LeaseGrantRequest { ttl, id });
    message!(pb::LeaseGrantResponse { header, id, ttl, error });
    message!(pb::LeaseRevokeRequest { id });
    message!(pb::LeaseRevokeResponse { header });
    message!(pb::LeaseCheckpoint { id, remaining_ttl });
    message!(pb::LeaseCheckpointRequest { checkpoints });
    message!(pb::LeaseCheckpointResponse { header });
    message!(pb::LeaseKeepAliveRequest { id });
    message!(pb::LeaseKeepAliveResponse { header, id, ttl });
    message!(pb::LeaseTimeToLiveRequest { id, keys });
    message!(pb::LeaseTimeToLiveResponse { header, id, ttl, granted_ttl, keys });
    message!(pb::LeaseLeasesRequest {});
    message!(pb::LeaseStatus { id });
    message!(pb::LeaseLeasesResponse { header, leases });
    message!(pb::Member { id, name, peer_ur_ls, client_ur_ls, is_learner });
    message!(pb::MemberAddRequest { peer_ur_ls, is_learner });
    message!(pb::MemberAddResponse { header, member, members });
    message!(pb::MemberRemoveRequest { id });
    message!(pb::MemberRemoveResponse { header, members });
    message!(pb::MemberUpdateRequest { id, peer_ur_ls });
    message!(pb::MemberUpdateResponse { header, members });
    message!(pb::MemberListRequest { linearizable });
    message!(pb::MemberListResponse { header, members });
    message!(pb::MemberPromoteRequest { id });
    message!(pb::MemberPromoteResponse { header, members });
    message!(pb::DefragmentRequest {});
    message!(pb::DefragmentResponse { header });
    message!(pb::MoveLeaderRequest { target_id });
    message!(pb::MoveLeaderResponse { header });
    message!(pb::AlarmRequest { action, member_id, alarm });
    message!(pb::AlarmMember { member_id, alarm });
    message!(pb::AlarmResponse { header, alarms });
    message!(pb::DowngradeRequest { action, version });
    message!(pb::DowngradeResponse { header, version });
    message!(pb::StatusRequest {});
    message!(pb::StatusResponse {
        header, version, db_size, leader, raft_index, raft_term, raft_applied_index, errors,
        db_size_in_use, is_learner, storage_version, db_size_quota, downgrade_info,
    });
    message!(pb::DowngradeInfo { enabled, target_version });
    message!(pb::AuthEnableRequest {});
    message!(pb::AuthDisableRequest {});
    message!(pb::AuthStatusRequest {});
    message!(pb::AuthenticateRequest { name, password });
    message!(pb::AuthUserAddRequest { name, password, options, hashed_password });
    message!(pb::AuthUserGetRequest { name });
    message!(pb::AuthUserDeleteRequest { name });
    message!(pb::AuthUserChangePasswordRequest { name, password, hashed_password });
    message!(pb::AuthUserGrantRoleRequest { user, role });
    message!(pb::AuthUserRevokeRoleRequest { name, role });
    message!(pb::AuthRoleAddRequest { name });
    message!(pb::AuthRoleGetRequest { role });
    message!(pb::AuthUserListRequest {});
    message!(pb::AuthRoleListRequest {});
    message!(pb::AuthRoleDeleteRequest { role });
    message!(pb::AuthRoleGrantPermissionRequest { name, perm });
    message!(pb::AuthRoleRevokePermissionRequest { role, key, range_end });
    message!(pb::AuthEnableResponse { header });
    message!(pb::AuthDisableResponse { header });
    message!(pb::AuthStatusResponse { header, enabled, auth_revision });
    message!(pb::AuthenticateResponse { header, token });
    message!(pb::AuthUserAddResponse { header });
    message!(pb::AuthUserGetResponse { header, roles });
    message!(pb::AuthUserDeleteResponse { header });
    message!(pb::AuthUserChangePasswordResponse { header });
    message!(pb::AuthUserGrantRoleResponse { header });
    message!(pb::AuthUserRevokeRoleResponse { header });
    message!(pb::AuthRoleAddResponse { header });
    message!(pb::AuthRoleGetResponse { header, perm });
    message!(pb::AuthRoleListResponse { header, roles });
    message!(pb::AuthUserListResponse { header, users });
    message!(pb::AuthRoleDeleteResponse { header });
    message!(pb::AuthRoleGrantPermissionResponse { header });
    message!(pb::AuthRoleRevokePermissionResponse { header });
    choice!(pb::AlarmType { None, Nospace, Corrupt });
    message!(v3lockpb::LockRequest { name, lease });
    message!(v3lockpb::LockResponse { header, key });
    message!(v3lockpb::UnlockRequest { key });
    message!(v3lockpb::UnlockResponse { header });
    message!(v3electionpb::CampaignRequest { name, lease, value });
    message!(v3electionpb::CampaignResponse { header, leader });
    message!(v3electionpb::LeaderKey { name, key, rev, lease });
    message!(v3electionpb::LeaderRequest { name });
    message!(v3electionpb::LeaderResponse { header, kv });
    message!(v3electionpb::ResignRequest { leader });
    message!(v3electionpb::ResignResponse { header });
    message!(v3electionpb::ProclaimRequest { leader, value });
    message!(v3electionpb::ProclaimResponse { header });
}
