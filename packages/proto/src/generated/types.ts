// Generated from proto/ by `npm run generate -- proto`.
import { type MessageType, messageType } from "../codec.ts";
import { ringtide } from "./messages.js";

/** A node's address for the same kind of port that the caller connected to. */
export interface NodeAddress {
  readonly nodeId: number;
  /** `host:port`, with an IPv6 host in brackets. */
  readonly address: string;
}
export const NodeAddress: MessageType<NodeAddress> = messageType("NodeAddress", ringtide.v1["NodeAddress"] as never);

/** How devices are mapped to slots. A client that does not recognize the name sends tablets unsplit. */
export interface SlotStrategy {
  readonly name: string;
  readonly slotCount: number;
  readonly salt: number;
}
export const SlotStrategy: MessageType<SlotStrategy> = messageType("SlotStrategy", ringtide.v1["SlotStrategy"] as never);

export interface OpenSessionRequest {
  /** Shown in the node's listings and logs. */
  readonly clientName: string;
  /** The time zone for SQL timestamps that have none. Empty for the node's zone. */
  readonly zone: string;
  readonly user: string;
  readonly password: string;
  readonly session: number;
  readonly protocolMin: number;
  readonly protocolMax: number;
}
export const OpenSessionRequest: MessageType<OpenSessionRequest> = messageType("OpenSessionRequest", ringtide.v1["OpenSessionRequest"] as never);

export interface OpenSessionResponse {
  readonly clusterUuid: string;
  readonly clusterName: string;
  readonly nodeId: number;
  readonly slotStrategy: SlotStrategy | null;
  /** "ms", "us" or "ns". */
  readonly precision: string;
  /** The maximum total size of the blocks in one insert. */
  readonly maxWriteBytes: number;
  /** The maximum number and total size of unacknowledged requests on an Insert stream. */
  readonly insertWindowRequests: number;
  readonly insertWindowBytes: number;
  readonly serverVersion: string;
  /** The protocol version chosen from the client's range. */
  readonly protocol: number;
  /** The other members of the cluster. */
  readonly nodes: readonly NodeAddress[];
  /** True if single rows may be sent as `plain_rows` in an InsertRequest. */
  readonly takesPlainRows: boolean;
  /** True if an ExecuteRequest may have `params`. */
  readonly takesParams: boolean;
}
export const OpenSessionResponse: MessageType<OpenSessionResponse> = messageType("OpenSessionResponse", ringtide.v1["OpenSessionResponse"] as never);

export interface CloseSessionRequest {
  readonly session: number;
}
export const CloseSessionRequest: MessageType<CloseSessionRequest> = messageType("CloseSessionRequest", ringtide.v1["CloseSessionRequest"] as never);

export interface CloseSessionResponse {
}
export const CloseSessionResponse: MessageType<CloseSessionResponse> = messageType("CloseSessionResponse", ringtide.v1["CloseSessionResponse"] as never);

export interface ExecuteRequest {
  readonly session: number;
  /** Ascends from 1 within the session, and is shared with Insert. A write that is retried with the same number takes effect once. 0 for a read-only statement. */
  readonly sequence: number;
  /** The client has received the responses up to and including this sequence number. */
  readonly acknowledged: number;
  /** Whether a request with this (session, sequence) may have been sent before. */
  readonly retry: boolean;
  /** Chosen by the client and unique within the session. Cancel refers to it. */
  readonly statementId: number;
  readonly sql: string;
  /** 0 for the node's default. */
  readonly timeoutMs: number;
  /** "strong", "mid", "weak", or "" for the node's default. */
  readonly consistency: string;
  /** The newest encoder version whose blocks the client can read. 0 means 1. */
  readonly encoderVersion: number;
  /** The client supports STRING, BLOB, DATE and TIMESTAMP. Other clients get TEXT, TEXT (`0xcafe`), INT32 and INT64. */
  readonly knowsLaterTypes: boolean;
  /** The client accepts a SELECT LAST result as names and points (see LastNames). Implies `knows_later_types`. */
  readonly takesLastPoints: boolean;
  /** The digest of the names that the client has cached for this statement, or "". */
  readonly lastNamesDigest: string;
  /** The client accepts the Device column of ALIGN BY DEVICE as `device_runs` (see ExecuteResponse). */
  readonly takesDeviceRuns: boolean;
  /** The client accepts notes that start with "hint: ". Two runs of a query on the same data may differ in these. */
  readonly takesHints: boolean;
  /** The notes of a query name the retention policies that it omits, even if none of them is the default. */
  readonly namesOmittedPolicies: boolean;
  /** Asks for `summary` in ExecuteDone. A deletion of points then counts them first, for up to two seconds. */
  readonly wantsSummary: boolean;
  /** The values of the placeholders in `sql`, in JSON, as `params` of /sql has them. "" if it has no placeholders. */
  readonly params: string;
}
export const ExecuteRequest: MessageType<ExecuteRequest> = messageType("ExecuteRequest", ringtide.v1["ExecuteRequest"] as never);

export interface ColumnHeader {
  readonly name: string;
  /** BOOLEAN, INT32, INT64, FLOAT, DOUBLE, TEXT, STRING, BLOB, DATE or TIMESTAMP. Blocks store STRING as TEXT, DATE as INT32 (20261231) and TIMESTAMP as INT64. */
  readonly type: string;
}
export const ColumnHeader: MessageType<ColumnHeader> = messageType("ColumnHeader", ringtide.v1["ColumnHeader"] as never);

export interface ExecuteHeader {
  readonly columns: readonly ColumnHeader[];
  readonly hasTime: boolean;
  /** True if the rows are in descending time order. */
  readonly descending: boolean;
  /** The statement type: "select", "insert", "create timeseries", ... */
  readonly operation: string;
  /** Notes to show to the user. */
  readonly notes: readonly string[];
  /** If set, one batch with only the points follows. It is a block without times, whose columns are the times as INT64, the values as DOUBLE and, if any of these is NaN, a TEXT column with the values of those rows. A BOOLEAN is 0 or 1, and a DATE is a number such as 20261231. */
  readonly lastNames: LastNames | null;
  /** Set in every result with rows. */
  readonly fallback: Fallback | null;
  /** The losses that are known before the first row. Set in every result with rows. */
  readonly losses: Losses | null;
}
export const ExecuteHeader: MessageType<ExecuteHeader> = messageType("ExecuteHeader", ringtide.v1["ExecuteHeader"] as never);

/** Reports series or digits that a result lacks because devices with different types share a column. */
export interface Losses {
  /** Each is also among the notes of the result. */
  readonly notes: readonly string[];
}
export const Losses: MessageType<Losses> = messageType("Losses", ringtide.v1["Losses"] as never);

/** How far a read at `mid` fell back to replicas that no leader confirmed. Of two nodes' results for one statement, the one with fewer groups is newer. If the counts are equal, the one with the greater `applied` is. */
export interface Fallback {
  /** The number of groups that fell back. */
  readonly groups: number;
  /** The sum of the log indexes that their replicas had applied. */
  readonly applied: number;
}
export const Fallback: MessageType<Fallback> = messageType("Fallback", ringtide.v1["Fallback"] as never);

/** The series in a SELECT LAST result, one row each. */
export interface LastNames {
  /** Computed from the names alone, so it is the same on every node. */
  readonly digest: string;
  /** The path and type as TEXT columns. Empty if the request already had this digest. */
  readonly block: Uint8Array;
}
export const LastNames: MessageType<LastNames> = messageType("LastNames", ringtide.v1["LastNames"] as never);

export interface ExecuteDone {
  readonly rows: number;
  /** Counts rows for INSERT and a deletion by value, and matching series for other deletions of points. */
  readonly affected: number;
  /** Which replica served a read: "leader", "local", ... */
  readonly served: string;
  /** The node that can serve similar statements without forwarding. */
  readonly redirect: NodeAddress | null;
  /** The number of written rows that were already past their TTL. Queries do not return them. */
  readonly expired: number;
  /** Further notes, about the points that the query has read. */
  readonly notes: readonly string[];
  /** All losses, including those of the header. */
  readonly losses: Losses | null;
  /** For people: the count with its unit, such as "deleted 240 points from 2 series". Empty if there is nothing to count. */
  readonly summary: string;
}
export const ExecuteDone: MessageType<ExecuteDone> = messageType("ExecuteDone", ringtide.v1["ExecuteDone"] as never);

export interface ExecuteResponse {
  readonly header: ExecuteHeader | null;
  /** One block with the header's columns, in ascending time order. Rows in any other order use a block without times, whose first column (INT64) holds the times. More than 4,096 columns are split across consecutive messages for the same rows. */
  readonly batch: Uint8Array | null;
  readonly done: ExecuteDone | null;
  /** If not empty, `batch` lacks the header's first column, Device. This block without times has a row for each run of consecutive rows with the same device: its name as TEXT, and the number of rows as INT32. The node decides for each batch, and only with `takes_device_runs`. If the columns span several messages, the first one has the runs. */
  readonly deviceRuns: Uint8Array;
  /** If not empty, the message has rows of SELECT LAST. This block has the name and the type of their measurements as TEXT, and `device_runs` has their devices. `batch` has each row's position in this block as INT32, followed by its point (see `last_names`). The node decides for each batch, and only with both `takes_last_points` and `takes_device_runs`. */
  readonly lastMeasurements: Uint8Array;
  /** The member of the oneof that is set. */
  readonly part: "header" | "batch" | "done" | undefined;
}
export const ExecuteResponse: MessageType<ExecuteResponse> = messageType("ExecuteResponse", ringtide.v1["ExecuteResponse"] as never);

/** Encoded rows of one device. */
export interface DeviceBlock {
  readonly device: string;
  /** The name of each column of the block, in order. */
  readonly measurements: readonly string[];
  readonly block: Uint8Array;
  /** Optional. The logical type per column, for series that the block creates: STRING, DATE, TIMESTAMP or empty. */
  readonly meanings: readonly string[];
}
export const DeviceBlock: MessageType<DeviceBlock> = messageType("DeviceBlock", ringtide.v1["DeviceBlock"] as never);

/** Unencoded rows of one device, for clients that cannot encode blocks. The node encodes them. */
export interface RawTablet {
  readonly device: string;
  /** One signed little-endian 64-bit integer per row, in any order. For duplicate times, the later row wins per column. */
  readonly times: Uint8Array;
  readonly columns: readonly RawColumn[];
}
export const RawTablet: MessageType<RawTablet> = messageType("RawTablet", ringtide.v1["RawTablet"] as never);

export interface RawColumn {
  readonly name: string;
  /** BOOLEAN, INT32, INT64, FLOAT, DOUBLE, TEXT or BLOB. */
  readonly type: string;
  /** One little-endian value per row, as wide as the type (BOOLEAN: one byte, 0 or 1). The bytes of a missing value are ignored. Empty for TEXT and BLOB. */
  readonly values: Uint8Array;
  /** One value per row, only for TEXT (in UTF-8) and BLOB. */
  readonly texts: readonly Uint8Array[];
  /** One bit per row, least significant first, set if the row has a value. Empty if all rows have one. */
  readonly present: Uint8Array;
  /** As in DeviceBlock. */
  readonly meaning: string;
}
export const RawColumn: MessageType<RawColumn> = messageType("RawColumn", ringtide.v1["RawColumn"] as never);

export interface InsertRequest {
  readonly session: number;
  readonly sequence: number;
  readonly acknowledged: number;
  readonly retry: boolean;
  readonly blocks: readonly DeviceBlock[];
  readonly raw: readonly RawTablet[];
  /** Devices that the insert creates are aligned. */
  readonly aligned: boolean;
  /** Unencoded single rows (docs/internals/file-format.md), instead of `blocks` and `raw`. */
  readonly plainRows: Uint8Array;
}
export const InsertRequest: MessageType<InsertRequest> = messageType("InsertRequest", ringtide.v1["InsertRequest"] as never);

export interface InsertRequests {
  readonly requests: readonly InsertRequest[];
}
export const InsertRequests: MessageType<InsertRequests> = messageType("InsertRequests", ringtide.v1["InsertRequests"] as never);

export interface WireError {
  /** A stable name from the error table. */
  readonly code: string;
  readonly message: string;
  readonly detailsJson: string;
}
export const WireError: MessageType<WireError> = messageType("WireError", ringtide.v1["WireError"] as never);

export interface InsertResponse {
  readonly sequence: number;
  /** Why the insert failed. Absent on success. */
  readonly error: WireError | null;
  /** Rows written. */
  readonly affected: number;
  /** The leader for these devices, if it is another node. */
  readonly redirect: NodeAddress | null;
  /** How many of the `affected` rows were already past their TTL. Queries do not return them. */
  readonly expired: number;
  /** On success, a count that grows when any series is widened. Cached types may then be outdated. */
  readonly widenings: number;
}
export const InsertResponse: MessageType<InsertResponse> = messageType("InsertResponse", ringtide.v1["InsertResponse"] as never);

export interface InsertResponses {
  readonly responses: readonly InsertResponse[];
}
export const InsertResponses: MessageType<InsertResponses> = messageType("InsertResponses", ringtide.v1["InsertResponses"] as never);

export interface CancelRequest {
  readonly session: number;
  readonly statementId: number;
  /** Asks for `node_state` instead of canceling, and needs no open session. */
  readonly isPing: boolean;
}
export const CancelRequest: MessageType<CancelRequest> = messageType("CancelRequest", ringtide.v1["CancelRequest"] as never);

export interface CancelResponse {
  /** The response to a ping: "ready", or why the client should prefer another node. "isolated": the node has reached no majority for 2 s. "disk-hung": its disk hangs. */
  readonly nodeState: string;
}
export const CancelResponse: MessageType<CancelResponse> = messageType("CancelResponse", ringtide.v1["CancelResponse"] as never);

export interface NextChangesRequest {
  readonly session: number;
  readonly subscription: string;
  /** The token of the last batch that the consumer has applied. Empty to resume at the saved position. */
  readonly ack: string;
  /** How long to wait for a change, up to 60,000. */
  readonly waitMs: number;
  /** Optional, without `ack`: a random number that stays the same when the request is retried. A delayed attempt then does not count as another consumer. */
  readonly consumer: number;
  /** The limit on the size of the changes, from 256 to 1,048,576. 0 for the latter. */
  readonly maxBytes: number;
}
export const NextChangesRequest: MessageType<NextChangesRequest> = messageType("NextChangesRequest", ringtide.v1["NextChangesRequest"] as never);

export interface NodeStatusRequest {
}
export const NodeStatusRequest: MessageType<NodeStatusRequest> = messageType("NodeStatusRequest", ringtide.v1["NodeStatusRequest"] as never);

export interface RingRequest {
}
export const RingRequest: MessageType<RingRequest> = messageType("RingRequest", ringtide.v1["RingRequest"] as never);

export interface OperateRequest {
  /** The field `do` names the command; the others are its arguments. */
  readonly json: string;
}
export const OperateRequest: MessageType<OperateRequest> = messageType("OperateRequest", ringtide.v1["OperateRequest"] as never);

export interface BackupReadRequest {
  readonly run: number;
  readonly group: number;
  readonly name: string;
  readonly offset: number;
}
export const BackupReadRequest: MessageType<BackupReadRequest> = messageType("BackupReadRequest", ringtide.v1["BackupReadRequest"] as never);

export interface BackupBytes {
  /** 1 MiB, or less at the end of the file. */
  readonly bytes: Uint8Array;
}
export const BackupBytes: MessageType<BackupBytes> = messageType("BackupBytes", ringtide.v1["BackupBytes"] as never);

export interface JsonResponse {
  readonly json: string;
}
export const JsonResponse: MessageType<JsonResponse> = messageType("JsonResponse", ringtide.v1["JsonResponse"] as never);

export interface SyncSumsRequest {
  /** The caller needs read privileges on this path, which must contain `path`. */
  readonly targetPath: string;
  /** A device or device pattern, as named in the responding cluster. */
  readonly path: string;
}
export const SyncSumsRequest: MessageType<SyncSumsRequest> = messageType("SyncSumsRequest", ringtide.v1["SyncSumsRequest"] as never);

/** The aggregates of one series for one day. Clusters with the same points agree on all but the last digits of `sum`. */
export interface SyncSums {
  readonly series: string;
  /** Days since 1970 in UTC. */
  readonly day: number;
  readonly count: number;
  /** Numbers are given as text. Texts longer than 64 bytes are represented by their size and checksum. */
  readonly first: string;
  readonly last: string;
  /** Empty for non-numeric types. */
  readonly sum: string;
  /** The largest absolute value, which bounds the rounding error of `sum`. Empty if there is no sum. */
  readonly largest: string;
  /** The time of the first point, in the cluster's timestamp precision. */
  readonly firstTime: string;
}
export const SyncSums: MessageType<SyncSums> = messageType("SyncSums", ringtide.v1["SyncSums"] as never);

export interface Nothing {
}
export const Nothing: MessageType<Nothing> = messageType("Nothing", ringtide.v1["Nothing"] as never);

export interface JsonText {
  readonly json: string;
}
export const JsonText: MessageType<JsonText> = messageType("JsonText", ringtide.v1["JsonText"] as never);

/** Makes a message large enough to test the MTU. */
export interface Padding {
  readonly bytes: Uint8Array;
}
export const Padding: MessageType<Padding> = messageType("Padding", ringtide.v1["Padding"] as never);

export interface RaftBatch {
  readonly messages: readonly RaftMessage[];
}
export const RaftBatch: MessageType<RaftBatch> = messageType("RaftBatch", ringtide.v1["RaftBatch"] as never);

export const RaftMessageType = {
  NONE: 0,
  APPEND: 1,
  APPEND_RESPONSE: 2,
  VOTE: 3,
  VOTE_RESPONSE: 4,
  HEARTBEAT: 5,
  HEARTBEAT_RESPONSE: 6,
  TIMEOUT_NOW: 7,
  SNAPSHOT: 8,
} as const;

/** One message of the consensus core (packages/raft/src/types.ts). The type determines which fields are used. */
export interface RaftMessage {
  readonly type: number;
  readonly group: number;
  readonly from: number;
  readonly to: number;
  readonly term: number;
  /** append: previous index; append response: index; vote: last index; snapshot: index */
  readonly index: number;
  /** append: previous term; append response: hint term; vote: last term; vote response: term asked for; snapshot: term */
  readonly logTerm: number;
  readonly commit: number;
  /** append: index that the receiver has acknowledged; append response: previous index of the rejected request; heartbeat: index durable on every replica */
  readonly otherIndex: number;
  readonly reject: boolean;
  readonly preVote: boolean;
  readonly transfer: boolean;
  readonly granted: boolean;
  /** heartbeat: the number of the heartbeat round, echoed by the response */
  readonly readContext: number;
  /** append: log records as stored in the sender's log, including the CRC32C */
  readonly records: readonly Uint8Array[];
  readonly voters: readonly number[];
  readonly votersOutgoing: readonly number[];
  readonly learners: readonly number[];
  /** heartbeat: the leader becomes quiescent, as does each follower that has committed and applied its entire log */
  readonly quiesce: boolean;
}
export const RaftMessage: MessageType<RaftMessage> = messageType("RaftMessage", ringtide.v1["RaftMessage"] as never);

/** Includes a liveness report, so that a leader whose disk or event loop hangs is not considered alive. */
export interface BeatBatch {
  readonly messages: readonly RaftMessage[];
  readonly oldestPendingSyncMs: number;
  readonly longestTurnMs: number;
  /** 0: enough free space; 1: less than disk_low_water_bytes; 2: less than disk_reserve_bytes; 3: the log is full too */
  readonly diskLevel: number;
  /** The newest block encoder version that the node supports. 0 means 1. */
  readonly encoderVersion: number;
  /** The newest cluster version that the node supports. 0 means 1. */
  readonly clusterVersion: number;
  /** The sender's wall clock, in ms since 1970, or 0 if not sent. */
  readonly wallMs: number;
  /** The node is transferring its leaderships, and accepts no new ones. */
  readonly drains: boolean;
  /** The sender's generation, which increases with every start and every hour, or 0 if not sent. */
  readonly age: number;
  /** The highest generation of the receiver that the sender has seen, or 0. */
  readonly heardAge: number;
  /** The intended receiver, since another node may now have its address, or 0 if not sent. */
  readonly receiver: number;
  /** The sender's replicas that should neither lead nor serve reads while others can. */
  readonly flaws: readonly UnfitReplica[];
  /** The sender's max_series if it has reached that limit, otherwise 0. */
  readonly reachedMaxSeries: number;
  /** The remaining fields are sent since cluster version 5. For each port: the peers that the sender does not hear, and those to which its link is broken. */
  readonly metaUnheard: readonly number[];
  readonly metaBroken: readonly number[];
  readonly dataUnheard: readonly number[];
  readonly dataBroken: readonly number[];
  /** The sender's median sync time and round trip. They are at least 1, or 0 without a recent measurement. */
  readonly syncMs: number;
  readonly roundTripMs: number;
  /** The sender is much slower than the other nodes, and should not lead. */
  readonly isSlow: boolean;
  /** The sender's monotonic clock. */
  readonly sentMs: number;
  /** The last sent_ms that the sender got from the receiver, plus the time since then, or 0 if it got none. On arrival, the receiver's clock is one round trip ahead of this. */
  readonly echoMs: number;
  /** If not 0, the sender's next heartbeat may take this long, and its next one on this port twice as long. */
  readonly sparseIntervalMs: number;
  /** The cluster version at which the sender holds an upgrade, or 0. */
  readonly heldVersion: number;
  /** The sender's trusted time, in ms since 1970, or 0 if it has none. */
  readonly trustedMs: number;
  /** An operator has confirmed that time at the sender. */
  readonly isTimeConfirmed: boolean;
  /** The remaining fields are sent since cluster version 7. With reached_max_series: the largest tenants whose new series the sender rejects, with their series. At most 16. */
  readonly seriesTenants: readonly TenantSize[];
  /** With reached_max_series: the sender accepts new series of all other tenants. */
  readonly acceptsOtherTenants: boolean;
  /** The tenant whose inserts the sender rejects for lack of disk space, with its bytes. At most one. */
  readonly diskTenants: readonly TenantSize[];
}
export const BeatBatch: MessageType<BeatBatch> = messageType("BeatBatch", ringtide.v1["BeatBatch"] as never);

export interface TenantSize {
  readonly tenant: string;
  readonly size: number;
}
export const TenantSize: MessageType<TenantSize> = messageType("TenantSize", ringtide.v1["TenantSize"] as never);

export interface UnfitReplica {
  readonly group: number;
  /** The sum of the unfit reason flags. */
  readonly flaws: number;
}
export const UnfitReplica: MessageType<UnfitReplica> = messageType("UnfitReplica", ringtide.v1["UnfitReplica"] as never);

/** The handshake between two nodes, both before and after the cluster has formed. */
export interface HelloMessage {
  readonly nodeUuid: string;
  readonly clusterName: string;
  readonly agreement: Readonly<Record<string, string>>;
  readonly protocolMin: number;
  readonly protocolMax: number;
  /** Empty if the cluster has not formed. */
  readonly clusterUuid: string;
  /** The formation record (JSON), sent to a node that it lists. */
  readonly formation: string;
  /** In a response: the highest generation of the caller that the callee has seen, or 0. */
  readonly heardAge: number;
  /** In a request: the caller's generation, or 0 if not sent. */
  readonly age: number;
  /** In a request: the caller is about to exit, because the disk of this data directory is not mounted. */
  readonly missingDirectory: string;
  /** In a request: the caller wants known_members. Nodes of 0.5 and earlier ignore it. */
  readonly asksMembers: boolean;
  /** In a response: the members that the callee knows, as JSON (KnownMembers). */
  readonly knownMembers: string;
}
export const HelloMessage: MessageType<HelloMessage> = messageType("HelloMessage", ringtide.v1["HelloMessage"] as never);

export interface JoinRequest {
  readonly hello: HelloMessage | null;
  /** NodeAddresses as JSON, with the node's location if it has one. */
  readonly addresses: string;
  /** The node replaces a member whose data directory is lost: the one named below, or else the one with these addresses. */
  readonly replace: boolean;
  /** The id that the operator has named, or 0. */
  readonly replacedNode: number;
  /** The UUID in the node's stale data directory, or empty. */
  readonly replacedUuid: string;
  /** Only checks the replacement, and responds with an empty object. */
  readonly isTrial: boolean;
  /** The cluster version at which the node holds an upgrade, or 0. */
  readonly heldVersion: number;
}
export const JoinRequest: MessageType<JoinRequest> = messageType("JoinRequest", ringtide.v1["JoinRequest"] as never);

export interface MembersRequest {
  readonly group: number;
  readonly withinMs: number;
}
export const MembersRequest: MessageType<MembersRequest> = messageType("MembersRequest", ringtide.v1["MembersRequest"] as never);

export interface ForwardRequest {
  readonly id: number;
  readonly group: number;
  readonly payload: Uint8Array;
  readonly kind: number;
  readonly session: number;
  readonly sequence: number;
  /** The writer may refer to series by their aliases. */
  readonly aliasesCount: boolean;
  /** If the payload's rows have numbers instead of paths: a u53 sequence number and the paths that this request adds to those of its stream, each with a u32 length. With sequence number 0, they replace them. From cluster version 7 on. */
  readonly pathUpdate: Uint8Array;
}
export const ForwardRequest: MessageType<ForwardRequest> = messageType("ForwardRequest", ringtide.v1["ForwardRequest"] as never);

export interface ForwardResponse {
  readonly id: number;
  /** Empty if the write was applied. */
  readonly errorCode: string;
  readonly errorMessage: string;
  readonly errorDetails: string;
  readonly affected: number;
  /** The log index at which it was applied. */
  readonly index: number;
  /** The indexes of the single-row inserts that were declined. */
  readonly declined: readonly number[];
  /** For a request that restores deleted rows: a RestoreReport as JSON. */
  readonly report: string;
}
export const ForwardResponse: MessageType<ForwardResponse> = messageType("ForwardResponse", ringtide.v1["ForwardResponse"] as never);

export interface ReadRequest {
  readonly group: number;
  readonly fragment: Uint8Array;
  /** With 0, the fragment runs on this replica's current state. Otherwise the node confirms its leadership with a majority within this time, and runs the fragment on everything committed by then. An empty first response message signals the confirmation. */
  readonly confirmWithinMs: number;
  /** The epoch of the group for which the query was planned: the log index of its last split, or 0. */
  readonly epoch: number;
  /** The term of the caller's replica after the query began, or 0. It counts as that replica's heartbeat response. */
  readonly witnessedTerm: number;
  /** The query's number on the calling node, or 0. The list of running queries adds up their memory by it. */
  readonly query: number;
}
export const ReadRequest: MessageType<ReadRequest> = messageType("ReadRequest", ringtide.v1["ReadRequest"] as never);

/** Starts reads, or controls a running one. */
export interface ReadsRequest {
  /** The read that is meant. New reads are numbered consecutively from here. A stream uses no number twice. */
  readonly id: number;
  /** The reads to start, each an encoded ReadRequest. */
  readonly reads: readonly Uint8Array[];
  /** The caller has consumed this many more bytes of the result, so the callee may send as many more. */
  readonly consumedBytes: number;
  readonly cancel: boolean;
}
export const ReadsRequest: MessageType<ReadsRequest> = messageType("ReadsRequest", ringtide.v1["ReadsRequest"] as never);

/** One message of a read's result, or its end. */
export interface ReadsResponse {
  readonly id: number;
  readonly result: Uint8Array;
  readonly isEnd: boolean;
  /** Empty unless the read has ended with an error. */
  readonly errorCode: string;
  readonly errorMessage: string;
  readonly errorDetails: string;
}
export const ReadsResponse: MessageType<ReadsResponse> = messageType("ReadsResponse", ringtide.v1["ReadsResponse"] as never);

export interface ForceRequest {
  readonly group: number;
  /** The highest term that any replica of the group has. */
  readonly term: number;
}
export const ForceRequest: MessageType<ForceRequest> = messageType("ForceRequest", ringtide.v1["ForceRequest"] as never);

/** Sent to the meta leader, which confirms its leadership with a majority within this time. */
export interface ReadIndexRequest {
  readonly withinMs: number;
}
export const ReadIndexRequest: MessageType<ReadIndexRequest> = messageType("ReadIndexRequest", ringtide.v1["ReadIndexRequest"] as never);

export interface ReadIndexResponse {
  /** A member that has applied the meta log up to this index has every change acknowledged before the request. */
  readonly index: number;
}
export const ReadIndexResponse: MessageType<ReadIndexResponse> = messageType("ReadIndexResponse", ringtide.v1["ReadIndexResponse"] as never);

/** The response is the manifest of a snapshot that the callee keeps for a while, as JSON (the engine's SnapshotManifest). */
export interface OpenSnapshotRequest {
  readonly group: number;
  /** The checkpoint of the caller's replica. An earlier snapshot would be useless to it. */
  readonly fromIndex: number;
}
export const OpenSnapshotRequest: MessageType<OpenSnapshotRequest> = messageType("OpenSnapshotRequest", ringtide.v1["OpenSnapshotRequest"] as never);

/** Fails with DISK_NOT_FOUND if the callee has released the snapshot. */
export interface HoldSnapshotRequest {
  readonly group: number;
  readonly snapshotIndex: number;
}
export const HoldSnapshotRequest: MessageType<HoldSnapshotRequest> = messageType("HoldSnapshotRequest", ringtide.v1["HoldSnapshotRequest"] as never);

export interface FilePartRequest {
  readonly group: number;
  /** 0 for a data file of the live replica. */
  readonly snapshotIndex: number;
  readonly name: string;
  readonly offset: number;
  /** 0 reads to the end. Otherwise this many bytes are sent unchecked: the file may be damaged, and the caller checks them. */
  readonly length: number;
}
export const FilePartRequest: MessageType<FilePartRequest> = messageType("FilePartRequest", ringtide.v1["FilePartRequest"] as never);

/** The response is the XXH64 of each block of a live data file as it is on disk, 8 little-endian bytes each. */
export interface BlockDigestsRequest {
  readonly group: number;
  readonly name: string;
  /** The size of every block but the last. */
  readonly blockBytes: number;
}
export const BlockDigestsRequest: MessageType<BlockDigestsRequest> = messageType("BlockDigestsRequest", ringtide.v1["BlockDigestsRequest"] as never);

export interface StatesRequest {
  readonly groups: readonly number[];
}
export const StatesRequest: MessageType<StatesRequest> = messageType("StatesRequest", ringtide.v1["StatesRequest"] as never);

/** Omits the groups of which the node has no running replica. */
export interface StatesResponse {
  readonly groups: readonly GroupStates[];
}
export const StatesResponse: MessageType<StatesResponse> = messageType("StatesResponse", ringtide.v1["StatesResponse"] as never);

export interface GroupStates {
  readonly group: number;
  /** The log indexes of the last checkpoints that have a digest, in order. */
  readonly indexes: readonly number[];
  /** The digest of each, 8 bytes. */
  readonly digests: Uint8Array;
  /** The replica sent a snapshot that no majority could verify. Others may agree with it only because they copied it. */
  readonly gaveUncompared: boolean;
}
export const GroupStates: MessageType<GroupStates> = messageType("GroupStates", ringtide.v1["GroupStates"] as never);

/** A cluster whose rows the source relays, and the path below which the source stores them. */
export interface SyncSource {
  readonly clusterUuid: string;
  readonly path: string;
}
export const SyncSource: MessageType<SyncSource> = messageType("SyncSource", ringtide.v1["SyncSource"] as never);

export interface SyncGreeting {
  readonly protocolMin: number;
  readonly protocolMax: number;
  readonly clusterUuid: string;
  readonly clusterName: string;
  /** "ms", "us" or "ns". */
  readonly precision: string;
  /** The source's change feed for this target. With 0, the client only asks for the target's identity. */
  readonly feed: number;
  /** The path below which the rows are stored. "root" keeps their paths unchanged. */
  readonly targetPath: string;
  readonly passesOn: readonly SyncSource[];
  /** The source's storage groups, with their target paths. Missing ones are created. */
  readonly storageGroups: readonly string[];
  readonly version: string;
  /** The cluster that the feed belongs to, or "" for any. Another cluster responds as if `feed` were 0. */
  readonly centreUuid: string;
  /** The paths of the default retention policies of the databases that are sent. Below a target path that is neither "root" nor that of a site, only those of InfluxDB's databases. */
  readonly defaultPolicies: readonly string[];
  /** The interval of the client's rounds. 0 for clients of 0.6.0. */
  readonly periodMs: number;
  /** Set in the greeting that ends a round, if all groups of the source know it. */
  readonly lag: SyncLag | null;
}
export const SyncGreeting: MessageType<SyncGreeting> = messageType("SyncGreeting", ringtide.v1["SyncGreeting"] as never);

/** The time since the target last had all rows of the source. */
export interface SyncLag {
  readonly ms: number;
}
export const SyncLag: MessageType<SyncLag> = messageType("SyncLag", ringtide.v1["SyncLag"] as never);

export interface SyncWelcome {
  /** The version chosen from the client's range. A node of 0.6.0 names a lower one while its cluster version is below 6. */
  readonly protocol: number;
  readonly clusterUuid: string;
  readonly clusterName: string;
  readonly serverVersion: string;
  /** The maximum chunk size, both compressed and decompressed. */
  readonly maxChunkBytes: number;
  /** The limit on unacknowledged chunk bytes per stream, until a response changes it. One chunk is always allowed. */
  readonly windowBytes: number;
  /** The other members of the cluster. */
  readonly nodes: readonly NodeAddress[];
  /** Always true. Sync clients of 0.6.0 warn without it. */
  readonly takesDefaultPolicies: boolean;
  /** Says which default policies were changed, and which were not copied. */
  readonly policyNotes: readonly string[];
}
export const SyncWelcome: MessageType<SyncWelcome> = messageType("SyncWelcome", ringtide.v1["SyncWelcome"] as never);

/** A feed position: a point in a group's log at which a memtable was flushed. Index 0 means none. */
export interface SyncBorder {
  readonly index: number;
  readonly name: number;
}
export const SyncBorder: MessageType<SyncBorder> = messageType("SyncBorder", ringtide.v1["SyncBorder"] as never);

/** A split of a source group. */
export interface SyncSplit {
  readonly group: number;
  /** The index of the split in that group's log. */
  readonly epoch: number;
  /** The groups that the split created. They continue from that group's position. */
  readonly parts: readonly number[];
}
export const SyncSplit: MessageType<SyncSplit> = messageType("SyncSplit", ringtide.v1["SyncSplit"] as never);

/** A change range: the changes in a source group between two feed positions. */
export interface SyncRange {
  readonly group: number;
  readonly done: SyncBorder | null;
  readonly end: SyncBorder | null;
  /** A random number that changes whenever the range's rows may be divided into different blocks. */
  readonly cut: number;
  /** `feed` and `target_path` repeat the greeting. All items of the range must be below `target_path`. */
  readonly feed: number;
  readonly targetPath: string;
  /** All splits of this group until its files were linked, and those of its ancestors. Once this range has started, data that was read from one of these groups before its split is rejected. */
  readonly splits: readonly SyncSplit[];
  /** The newest protocol that the client supports. A range with a version below 4 is refused. */
  readonly protocol: number;
}
export const SyncRange: MessageType<SyncRange> = messageType("SyncRange", ringtide.v1["SyncRange"] as never);

export interface SyncChunk {
  /** Items of the range in position order, in the storage engine's encoding, optionally compressed. */
  readonly items: Uint8Array;
  /** The size of the items after zstd decompression, or 0 if they are not compressed. */
  readonly decompressedBytes: number;
  /** CRC-32C of `items`. */
  readonly checksum: number;
}
export const SyncChunk: MessageType<SyncChunk> = messageType("SyncChunk", ringtide.v1["SyncChunk"] as never);

export interface SyncPart {
  /** Ascends within a stream. */
  readonly sequence: number;
  readonly range: SyncRange | null;
  readonly chunk: SyncChunk | null;
  /** The member of the oneof that is set. */
  readonly content: "range" | "chunk" | undefined;
}
export const SyncPart: MessageType<SyncPart> = messageType("SyncPart", ringtide.v1["SyncPart"] as never);

/** A series that was rejected in whole or in part. */
export interface SyncRefused {
  readonly path: string;
  readonly reason: string;
}
export const SyncRefused: MessageType<SyncRefused> = messageType("SyncRefused", ringtide.v1["SyncRefused"] as never);

/** Series for which the target did not apply the source's change as it was sent. */
export interface SyncNotices {
  readonly count: number;
  /** The first 100 of them. */
  readonly series: readonly SyncRefused[];
}
export const SyncNotices: MessageType<SyncNotices> = messageType("SyncNotices", ringtide.v1["SyncNotices"] as never);

export interface SyncAnswer {
  readonly sequence: number;
  /** Why the part failed. Absent if a majority of each group has the part on disk. */
  readonly error: WireError | null;
  /** The number of rows that were new on the target. */
  readonly affected: number;
  readonly refused: readonly SyncRefused[];
  /** Series with a property that the two clusters have set to different values. */
  readonly conflicts: SyncNotices | null;
  /** Series that keep rows in a deletion's time range, because the source did not have those rows. */
  readonly heldBack: SyncNotices | null;
  /** Replaces the window from SyncWelcome. It shrinks when many clusters send concurrently. */
  readonly windowBytes: number;
  /** How many of the `affected` rows were already past the target's TTL. */
  readonly expired: number;
}
export const SyncAnswer: MessageType<SyncAnswer> = messageType("SyncAnswer", ringtide.v1["SyncAnswer"] as never);
