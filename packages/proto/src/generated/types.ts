// Generated from proto/ by `npm run generate -- proto`.
import { type MessageType, messageType } from "../codec.ts";
import { ringtide } from "./messages.js";

/** An address on the door that the caller came through. */
export interface NodeAddress {
  readonly nodeId: number;
  /** `host:port`, an IPv6 host in brackets. */
  readonly address: string;
}
export const NodeAddress: MessageType<NodeAddress> = messageType("NodeAddress", ringtide.v1["NodeAddress"] as never);

/** How devices are spread over slots. A client that does not know the name sends tablets unsplit. */
export interface SlotStrategy {
  readonly name: string;
  readonly slotCount: number;
  readonly salt: number;
}
export const SlotStrategy: MessageType<SlotStrategy> = messageType("SlotStrategy", ringtide.v1["SlotStrategy"] as never);

export interface OpenSessionRequest {
  /** Shown in the lists and logs of the node. */
  readonly clientName: string;
  /** Time zone of timestamps in SQL without one, "" = the node's. */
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
  /** Largest sum of the block bytes of one insert. */
  readonly maxWriteBytes: number;
  /** An Insert stream may have this many requests unanswered, and this many bytes of them. */
  readonly insertWindowRequests: number;
  readonly insertWindowBytes: number;
  readonly serverVersion: string;
  /** The protocol version chosen, within what the client offered. */
  readonly protocol: number;
  /** The other members of the cluster. */
  readonly nodes: readonly NodeAddress[];
  /** Single rows may come as `plain_rows` of InsertRequest. */
  readonly takesPlainRows: boolean;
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
  /** Ascending from 1 within the session, shared with Insert: a write repeated under the same number takes effect once. 0 for a statement that only reads. */
  readonly sequence: number;
  /** Every sequence up to and including this one has been answered. */
  readonly acknowledged: number;
  /** The same (session, sequence) may have been sent before. */
  readonly retry: boolean;
  /** Minted by the client, unique within the session: what Cancel names. */
  readonly statementId: number;
  readonly sql: string;
  /** 0 = the node's default. */
  readonly timeoutMs: number;
  /** "strong", "mid", "weak", or "" for the node's default. */
  readonly consistency: string;
  /** The newest encoder whose blocks the client can read; 0 = 1. */
  readonly encoderVersion: number;
  /** The client knows STRING, BLOB, DATE and TIMESTAMP. Others get TEXT, TEXT (`0xcafe`), INT32 and INT64 for them. */
  readonly knowsLaterTypes: boolean;
  /** The client takes the answer to SELECT LAST as names and points: see LastNames. It also knows the later types. */
  readonly takesLastPoints: boolean;
  /** The digest of the names that it has for this statement, or "". */
  readonly lastNamesDigest: string;
}
export const ExecuteRequest: MessageType<ExecuteRequest> = messageType("ExecuteRequest", ringtide.v1["ExecuteRequest"] as never);

export interface ColumnHeader {
  readonly name: string;
  /** BOOLEAN, INT32, INT64, FLOAT, DOUBLE, TEXT, STRING, BLOB, DATE or TIMESTAMP. Blocks have STRING as TEXT, DATE as INT32 (20261231) and TIMESTAMP as INT64. */
  readonly type: string;
}
export const ColumnHeader: MessageType<ColumnHeader> = messageType("ColumnHeader", ringtide.v1["ColumnHeader"] as never);

export interface ExecuteHeader {
  readonly columns: readonly ColumnHeader[];
  readonly hasTime: boolean;
  /** Rows come with descending time. */
  readonly descending: boolean;
  /** What the statement was: "select", "insert", "create timeseries", ... */
  readonly operation: string;
  /** Remarks for people. */
  readonly notes: readonly string[];
  /** If it is set, one batch follows that has only points: a block without times, with the times as INT64, the values as DOUBLE, and, if there is a NaN among these, a TEXT with the values of those rows. A BOOLEAN is 0 or 1, a DATE 20261231. */
  readonly lastNames: LastNames | null;
  /** Set in each answer with rows. Nodes up to 0.3.0 leave it out. */
  readonly fallback: Fallback | null;
}
export const ExecuteHeader: MessageType<ExecuteHeader> = messageType("ExecuteHeader", ringtide.v1["ExecuteHeader"] as never);

/** How far a read at `mid` fell back to replicas that no leader confirmed. Of two nodes' answers to one statement, the one with fewer groups is newer; with equal groups, the one with the greater `applied`. */
export interface Fallback {
  /** The groups that fell back. 0: none. */
  readonly groups: number;
  /** The sum of the log indexes that their replicas had applied. */
  readonly applied: number;
}
export const Fallback: MessageType<Fallback> = messageType("Fallback", ringtide.v1["Fallback"] as never);

/** The series of an answer to SELECT LAST, a row for each. */
export interface LastNames {
  /** Made of the names alone: any node says the same for the same names. */
  readonly digest: string;
  /** Path and type as TEXT. Empty when the request has named this digest. */
  readonly block: Uint8Array;
}
export const LastNames: MessageType<LastNames> = messageType("LastNames", ringtide.v1["LastNames"] as never);

export interface ExecuteDone {
  readonly rows: number;
  readonly affected: number;
  /** Who answered a read: "leader", "local", ... */
  readonly served: string;
  /** Where the next statement like this is answered without a hop. */
  readonly redirect: NodeAddress | null;
  /** Written rows that were already older than their TTL. Queries do not return them. */
  readonly expired: number;
}
export const ExecuteDone: MessageType<ExecuteDone> = messageType("ExecuteDone", ringtide.v1["ExecuteDone"] as never);

export interface ExecuteResponse {
  readonly header: ExecuteHeader | null;
  /** One block: the columns of the header, with ascending times. Rows in another order come in a block without times, whose first column (INT64) is the times. More than 4,096 columns come in several such messages, each with the next columns of the same rows. */
  readonly batch: Uint8Array | null;
  readonly done: ExecuteDone | null;
  /** Which of them is set. */
  readonly part: "header" | "batch" | "done" | undefined;
}
export const ExecuteResponse: MessageType<ExecuteResponse> = messageType("ExecuteResponse", ringtide.v1["ExecuteResponse"] as never);

/** Rows of one device, encoded. */
export interface DeviceBlock {
  readonly device: string;
  /** Name of each column of the block, in its order. */
  readonly measurements: readonly string[];
  readonly block: Uint8Array;
  /** By column, for series that the block creates: STRING, DATE, TIMESTAMP, or empty. May be left out. */
  readonly meanings: readonly string[];
}
export const DeviceBlock: MessageType<DeviceBlock> = messageType("DeviceBlock", ringtide.v1["DeviceBlock"] as never);

/** Rows of one device as they are, for clients that cannot encode blocks: the node does it. */
export interface RawTablet {
  readonly device: string;
  /** Signed 64 bits a row, little-endian, in any order. Of rows with one time the later one counts, column by column. */
  readonly times: Uint8Array;
  readonly columns: readonly RawColumn[];
}
export const RawTablet: MessageType<RawTablet> = messageType("RawTablet", ringtide.v1["RawTablet"] as never);

export interface RawColumn {
  readonly name: string;
  /** BOOLEAN, INT32, INT64, FLOAT, DOUBLE, TEXT or BLOB. */
  readonly type: string;
  /** One value a row, little-endian, as wide as the type (BOOLEAN: a byte, 0 or 1); anything where a row has none. Empty for TEXT and BLOB. */
  readonly values: Uint8Array;
  /** TEXT (in UTF-8) and BLOB only: one a row. */
  readonly texts: readonly Uint8Array[];
  /** One bit a row, beginning with the lowest of the first byte; 1: it has a value. Empty: all have. */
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
  /** Single rows as plain values (docs/internals/file-format.md), in place of `blocks` and `raw`. */
  readonly plainRows: Uint8Array;
}
export const InsertRequest: MessageType<InsertRequest> = messageType("InsertRequest", ringtide.v1["InsertRequest"] as never);

export interface InsertRequests {
  readonly requests: readonly InsertRequest[];
}
export const InsertRequests: MessageType<InsertRequests> = messageType("InsertRequests", ringtide.v1["InsertRequests"] as never);

export interface WireError {
  /** A stable name of the error table. */
  readonly code: string;
  readonly message: string;
  readonly detailsJson: string;
}
export const WireError: MessageType<WireError> = messageType("WireError", ringtide.v1["WireError"] as never);

export interface InsertResponse {
  readonly sequence: number;
  /** Absent: acknowledged. */
  readonly error: WireError | null;
  /** Rows written. */
  readonly affected: number;
  /** The leader of these devices on the door that the caller came through, when it is another node. */
  readonly redirect: NodeAddress | null;
  /** Of `affected`, the rows that were already older than their TTL. Queries do not return them. */
  readonly expired: number;
}
export const InsertResponse: MessageType<InsertResponse> = messageType("InsertResponse", ringtide.v1["InsertResponse"] as never);

export interface InsertResponses {
  readonly responses: readonly InsertResponse[];
}
export const InsertResponses: MessageType<InsertResponses> = messageType("InsertResponses", ringtide.v1["InsertResponses"] as never);

export interface CancelRequest {
  readonly session: number;
  readonly statementId: number;
}
export const CancelRequest: MessageType<CancelRequest> = messageType("CancelRequest", ringtide.v1["CancelRequest"] as never);

export interface CancelResponse {
}
export const CancelResponse: MessageType<CancelResponse> = messageType("CancelResponse", ringtide.v1["CancelResponse"] as never);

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
  /** 1 MiB, and less only at the end of the file. */
  readonly bytes: Uint8Array;
}
export const BackupBytes: MessageType<BackupBytes> = messageType("BackupBytes", ringtide.v1["BackupBytes"] as never);

export interface JsonResponse {
  readonly json: string;
}
export const JsonResponse: MessageType<JsonResponse> = messageType("JsonResponse", ringtide.v1["JsonResponse"] as never);

export interface SyncSumsRequest {
  /** The caller needs to read all that is below this path, and `path` lies there. */
  readonly targetPath: string;
  /** A device as it is here, or a pattern of devices. */
  readonly path: string;
}
export const SyncSumsRequest: MessageType<SyncSumsRequest> = messageType("SyncSumsRequest", ringtide.v1["SyncSumsRequest"] as never);

/** What one series has of one day. Where clusters have the same points, all but the last digits of `sum` are the same. */
export interface SyncSums {
  readonly series: string;
  /** Days since 1970 in UTC. */
  readonly day: number;
  readonly count: number;
  /** Numbers as they are written, texts of more than 64 bytes by size and checksum. */
  readonly first: string;
  readonly last: string;
  /** Empty for types that have none. */
  readonly sum: string;
  /** Size of the number that is farthest from 0: says how exact `sum` is. Empty without a sum. */
  readonly largest: string;
  /** Time of the first point, in ticks. Empty from release 0.3.0. */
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

/** One message of the consensus core (packages/raft/src/types.ts); which fields matter depends on the type. */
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
  /** heartbeat: number of the round of heartbeats; echoed by the response */
  readonly readContext: number;
  /** append: log records as they stand in the sender's log, CRC32C included */
  readonly records: readonly Uint8Array[];
  readonly voters: readonly number[];
  readonly votersOutgoing: readonly number[];
  readonly learners: readonly number[];
  /** heartbeat: the leader goes quiet, and who has all of its log committed and applied does too */
  readonly quiesce: boolean;
}
export const RaftMessage: MessageType<RaftMessage> = messageType("RaftMessage", ringtide.v1["RaftMessage"] as never);

/** Proof of life: a leader whose disk or main loop hangs must not be taken for alive. */
export interface BeatBatch {
  readonly messages: readonly RaftMessage[];
  readonly oldestPendingSyncMs: number;
  readonly longestTurnMs: number;
  /** 0: there is room; 1: less free space than disk_low_water_bytes; 2: less than disk_reserve_bytes */
  readonly diskLevel: number;
  /** the newest encoder of blocks that the node knows; 0: 1 */
  readonly encoderVersion: number;
  /** the newest version of the cluster that the node knows; 0: 1 */
  readonly clusterVersion: number;
  /** what the sender's wall clock shows, ms since 1970; 0: not said */
  readonly wallMs: number;
  /** the node hands its leaderships to others, and takes none */
  readonly drains: boolean;
  /** the sender's age, which rises with every start and every hour; 0: not said */
  readonly age: number;
  /** the highest age that the sender has heard of the receiver; 0: none */
  readonly heardAge: number;
  /** the node that the sender means: another one may have its address by now; 0: not said */
  readonly receiver: number;
  /** the sender's replicas that should neither lead nor answer while others can */
  readonly unfitReasons: readonly UnfitReplica[];
}
export const BeatBatch: MessageType<BeatBatch> = messageType("BeatBatch", ringtide.v1["BeatBatch"] as never);

export interface UnfitReplica {
  readonly group: number;
  /** sum of the unfit reasons */
  readonly unfitReasons: number;
}
export const UnfitReplica: MessageType<UnfitReplica> = messageType("UnfitReplica", ringtide.v1["UnfitReplica"] as never);

/** What two nodes tell each other when they meet, before and after the cluster formed. */
export interface HelloMessage {
  readonly nodeUuid: string;
  readonly clusterName: string;
  readonly agreement: Readonly<Record<string, string>>;
  readonly protocolMin: number;
  readonly protocolMax: number;
  /** empty: not formed */
  readonly clusterUuid: string;
  /** the formation record (JSON), for a node that it names */
  readonly formation: string;
  /** in an answer: the highest age that the callee has heard of the caller; 0: none */
  readonly heardAge: number;
  /** in a question: the caller's age; 0: not said */
  readonly age: number;
}
export const HelloMessage: MessageType<HelloMessage> = messageType("HelloMessage", ringtide.v1["HelloMessage"] as never);

export interface JoinRequest {
  readonly hello: HelloMessage | null;
  /** NodeAddresses as JSON, with the node's location if it has one */
  readonly addresses: string;
  /** the node takes the place of the member that has these addresses, whose data directory is gone */
  readonly replace: boolean;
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
  /** the writer may name series by their aliases */
  readonly aliasesCount: boolean;
}
export const ForwardRequest: MessageType<ForwardRequest> = messageType("ForwardRequest", ringtide.v1["ForwardRequest"] as never);

export interface ForwardResponse {
  readonly id: number;
  /** empty: applied */
  readonly errorCode: string;
  readonly errorMessage: string;
  readonly errorDetails: string;
  readonly affected: number;
  /** log index at which it was applied */
  readonly index: number;
  /** the places of the plain inserts that were left out */
  readonly declined: readonly number[];
}
export const ForwardResponse: MessageType<ForwardResponse> = messageType("ForwardResponse", ringtide.v1["ForwardResponse"] as never);

export interface ReadRequest {
  readonly group: number;
  readonly fragment: Uint8Array;
  /** 0: run the fragment on what this replica has. Else have a majority confirm within this time that this node leads the group, and run it on all that was committed by then; the first message of the answer is then empty and says that this was done. */
  readonly confirmWithinMs: number;
  /** The epoch of the group for which the query was planned: the log index of its last split, or 0. */
  readonly epoch: number;
  /** The term of the caller's replica after the query began, or 0. It counts like that replica's answer to a heartbeat. */
  readonly confirmedTerm: number;
}
export const ReadRequest: MessageType<ReadRequest> = messageType("ReadRequest", ringtide.v1["ReadRequest"] as never);

export interface ForceRequest {
  readonly group: number;
  /** The highest term that any replica of the group has. */
  readonly term: number;
}
export const ForceRequest: MessageType<ForceRequest> = messageType("ForceRequest", ringtide.v1["ForceRequest"] as never);

/** To the meta leader, which has a majority confirm within this time that it leads. */
export interface ReadIndexRequest {
  readonly withinMs: number;
}
export const ReadIndexRequest: MessageType<ReadIndexRequest> = messageType("ReadIndexRequest", ringtide.v1["ReadIndexRequest"] as never);

export interface ReadIndexResponse {
  /** A member that has applied the meta log up to here knows all that was acknowledged before the request. */
  readonly index: number;
}
export const ReadIndexResponse: MessageType<ReadIndexResponse> = messageType("ReadIndexResponse", ringtide.v1["ReadIndexResponse"] as never);

/** Answer: the manifest of a snapshot that the callee keeps for a while, as JSON (packages/engine SnapshotManifest). */
export interface OpenSnapshotRequest {
  readonly group: number;
  /** Checkpoint of the caller's replica: an earlier snapshot is of no use to it. */
  readonly fromIndex: number;
}
export const OpenSnapshotRequest: MessageType<OpenSnapshotRequest> = messageType("OpenSnapshotRequest", ringtide.v1["OpenSnapshotRequest"] as never);

/** DISK_NOT_FOUND when the callee has let go of it. */
export interface HoldSnapshotRequest {
  readonly group: number;
  readonly snapshotIndex: number;
}
export const HoldSnapshotRequest: MessageType<HoldSnapshotRequest> = messageType("HoldSnapshotRequest", ringtide.v1["HoldSnapshotRequest"] as never);

export interface FilePartRequest {
  readonly group: number;
  /** 0: a data file of the live replica */
  readonly snapshotIndex: number;
  readonly name: string;
  readonly offset: number;
  /** 0: up to the end. Else only so many bytes, as they are: the copy may be damaged, and the caller checks them. */
  readonly length: number;
}
export const FilePartRequest: MessageType<FilePartRequest> = messageType("FilePartRequest", ringtide.v1["FilePartRequest"] as never);

/** Answer: XXH64 of each block of a data file of the live replica, 8 bytes each (little-endian), as the disk has them. */
export interface BlockDigestsRequest {
  readonly group: number;
  readonly name: string;
  /** Every block has this size but the last. */
  readonly blockBytes: number;
}
export const BlockDigestsRequest: MessageType<BlockDigestsRequest> = messageType("BlockDigestsRequest", ringtide.v1["BlockDigestsRequest"] as never);

export interface StatesRequest {
  readonly groups: readonly number[];
}
export const StatesRequest: MessageType<StatesRequest> = messageType("StatesRequest", ringtide.v1["StatesRequest"] as never);

/** Groups of which the node has no running replica are missing. */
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
  /** The replica gave a snapshot that no majority could compare. Others may agree with it because they are its copies. */
  readonly gaveUncompared: boolean;
}
export const GroupStates: MessageType<GroupStates> = messageType("GroupStates", ringtide.v1["GroupStates"] as never);

/** A cluster whose rows the sender passes on, and the path below which they are there. */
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
  /** The feed that the sender's groups have for this cluster. 0: none yet, the sender only asks who answers. */
  readonly feed: number;
  /** Below this path the rows arrive. "root": with the paths that they have. */
  readonly targetPath: string;
  readonly passesOn: readonly SyncSource[];
  /** Of the sender, with the paths that they get here. Missing ones are created. */
  readonly storageGroups: readonly string[];
  readonly version: string;
  /** The cluster that the feed is for. Another one answers as if there were no feed. "": any. */
  readonly centreUuid: string;
}
export const SyncGreeting: MessageType<SyncGreeting> = messageType("SyncGreeting", ringtide.v1["SyncGreeting"] as never);

export interface SyncWelcome {
  /** From 2 on, chunks may have guarded deletions, and series with their changes. */
  readonly protocol: number;
  readonly clusterUuid: string;
  readonly clusterName: string;
  readonly serverVersion: string;
  /** Largest chunk, as sent and when decompressed. */
  readonly maxChunkBytes: number;
  /** A stream may have this many bytes of chunks unanswered, or one chunk, until an answer says otherwise. */
  readonly windowBytes: number;
  /** The other members of the cluster. */
  readonly nodes: readonly NodeAddress[];
}
export const SyncWelcome: MessageType<SyncWelcome> = messageType("SyncWelcome", ringtide.v1["SyncWelcome"] as never);

/** A place of a group's log at which a memtable was closed. Index 0: none. */
export interface SyncBorder {
  readonly index: number;
  readonly name: number;
}
export const SyncBorder: MessageType<SyncBorder> = messageType("SyncBorder", ringtide.v1["SyncBorder"] as never);

/** A split of a group of the sender. */
export interface SyncSplit {
  readonly group: number;
  /** Its index in the log of that group. */
  readonly epoch: number;
  /** The groups that it has made. They go on from where that group was. */
  readonly parts: readonly number[];
}
export const SyncSplit: MessageType<SyncSplit> = messageType("SyncSplit", ringtide.v1["SyncSplit"] as never);

/** What happened in a group of the sender between two borders. */
export interface SyncRange {
  readonly group: number;
  readonly done: SyncBorder | null;
  readonly end: SyncBorder | null;
  /** A random number, another one whenever the rows of the range may come in other blocks. */
  readonly cut: number;
  /** As in the greeting. Nothing of the range may lie outside of this path. */
  readonly feed: number;
  readonly targetPath: string;
  /** All of this group until its files were linked, and of those from which it has split off. What was read from one of them before the split is refused once this range has begun. */
  readonly splits: readonly SyncSplit[];
  /** The newest protocol that the sender speaks. 0: release 0.3.0, which does not limit its deletions to the rows that it had. */
  readonly protocol: number;
}
export const SyncRange: MessageType<SyncRange> = messageType("SyncRange", ringtide.v1["SyncRange"] as never);

export interface SyncChunk {
  /** Items of the range in order of their places, as the storage engine encodes them, compressed or not. */
  readonly items: Uint8Array;
  /** Size of the items when decompressed with zstd. 0: they are not compressed. */
  readonly decompressedBytes: number;
  /** CRC-32C of `items`. */
  readonly checksum: number;
}
export const SyncChunk: MessageType<SyncChunk> = messageType("SyncChunk", ringtide.v1["SyncChunk"] as never);

export interface SyncPart {
  /** Ascending on a stream. */
  readonly sequence: number;
  readonly range: SyncRange | null;
  readonly chunk: SyncChunk | null;
  /** Which of them is set. */
  readonly content: "range" | "chunk" | undefined;
}
export const SyncPart: MessageType<SyncPart> = messageType("SyncPart", ringtide.v1["SyncPart"] as never);

/** A series of which something was left out. */
export interface SyncRefused {
  readonly path: string;
  readonly reason: string;
}
export const SyncRefused: MessageType<SyncRefused> = messageType("SyncRefused", ringtide.v1["SyncRefused"] as never);

/** Series in which this cluster has not simply followed the sender. */
export interface SyncNotices {
  readonly count: number;
  /** The first 100 of them. */
  readonly series: readonly SyncRefused[];
}
export const SyncNotices: MessageType<SyncNotices> = messageType("SyncNotices", ringtide.v1["SyncNotices"] as never);

export interface SyncAnswer {
  readonly sequence: number;
  /** Absent: all groups have it on the disks of a majority. */
  readonly error: WireError | null;
  /** Rows that were new here. */
  readonly affected: number;
  readonly refused: readonly SyncRefused[];
  /** Series with a property that both clusters have set differently. */
  readonly conflicts: SyncNotices | null;
  /** Series that keep rows in the time range of a deletion, because the sender did not have those rows. */
  readonly heldBack: SyncNotices | null;
  /** As in the welcome, from now on. It gets smaller when many clusters send at once. */
  readonly windowBytes: number;
  /** Of `affected`, the rows that were already older than their TTL here. */
  readonly expired: number;
}
export const SyncAnswer: MessageType<SyncAnswer> = messageType("SyncAnswer", ringtide.v1["SyncAnswer"] as never);
