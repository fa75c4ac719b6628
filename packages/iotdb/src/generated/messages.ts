// Generated from proto/iotdb.thrift.
import { binary, bool, byte, field, i32, i64, list, map, method, string, struct, type Type } from "@ringtide/thrift";

export interface Address {
  readonly host: string;
  readonly port: number;
}
export const Address: Type<Address> = struct("Address", () => [
  field(1, "host", string, "required"),
  field(2, "port", i32, "required"),
]);

export interface Status {
  readonly code: number;
  readonly message?: string | undefined;
  readonly parts?: readonly Status[] | undefined;
  readonly redirect?: Address | undefined;
  readonly needsRetry?: boolean | undefined;
}
export const Status: Type<Status> = struct("Status", () => [
  field(1, "code", i32, "required"),
  field(2, "message", string, "optional"),
  field(3, "parts", list(Status), "optional"),
  field(4, "redirect", Address, "optional"),
  field(5, "needsRetry", bool, "optional"),
]);

export interface OpenSessionRequest {
  readonly protocol: number;
  readonly zone: string;
  readonly user?: string | undefined;
  readonly password?: string | undefined;
  readonly configuration?: ReadonlyMap<string, string> | undefined;
}
export const OpenSessionRequest: Type<OpenSessionRequest> = struct("OpenSessionRequest", () => [
  field(1, "protocol", i32, "required"),
  field(2, "zone", string, "required"),
  field(3, "user", string, "optional"),
  field(4, "password", string, "optional"),
  field(5, "configuration", map(string), "optional"),
]);

export interface OpenSessionResponse {
  readonly status: Status;
  readonly protocol: number;
  readonly session?: bigint | undefined;
  readonly configuration?: ReadonlyMap<string, string> | undefined;
}
export const OpenSessionResponse: Type<OpenSessionResponse> = struct("OpenSessionResponse", () => [
  field(1, "status", Status, "required"),
  field(2, "protocol", i32, "required"),
  field(3, "session", i64, "optional"),
  field(4, "configuration", map(string), "optional"),
]);

export interface TimeZoneResponse {
  readonly status: Status;
  readonly zone: string;
}
export const TimeZoneResponse: Type<TimeZoneResponse> = struct("TimeZoneResponse", () => [
  field(1, "status", Status, "required"),
  field(2, "zone", string, "required"),
]);

export interface ConnectionInfo {
  readonly user: string;
  readonly logInMs: bigint;
  readonly from: string;
  readonly type: number;
}
export const ConnectionInfo: Type<ConnectionInfo> = struct("ConnectionInfo", () => [
  field(1, "user", string, "required"),
  field(2, "logInMs", i64, "required"),
  field(3, "from", string, "required"),
  field(4, "type", i32, "required"),
]);

export interface ConnectionsResponse {
  readonly connections: readonly ConnectionInfo[];
}
export const ConnectionsResponse: Type<ConnectionsResponse> = struct("ConnectionsResponse", () => [
  field(1, "connections", list(ConnectionInfo), "required"),
]);

export interface SystemStatusResponse {
  readonly status: Status;
  readonly mode: string;
}
export const SystemStatusResponse: Type<SystemStatusResponse> = struct("SystemStatusResponse", () => [
  field(1, "status", Status, "required"),
  field(2, "mode", string, "required"),
]);

export interface BackupConfigurationResponse {
  readonly status: Status;
  readonly hasSecondary?: boolean | undefined;
}
export const BackupConfigurationResponse: Type<BackupConfigurationResponse> = struct("BackupConfigurationResponse", () => [
  field(1, "status", Status, "required"),
  field(2, "hasSecondary", bool, "optional"),
]);

export interface SetTimeZoneRequest {
  readonly zone: string;
}
export const SetTimeZoneRequest: Type<SetTimeZoneRequest> = struct("SetTimeZoneRequest", () => [
  field(2, "zone", string, "required"),
]);

export interface Properties {
  readonly version: string;
  readonly aggregates: readonly string[];
  readonly precision: string;
  readonly maxClients?: number | undefined;
  readonly watermarkKey?: string | undefined;
  readonly watermarkBits?: string | undefined;
  readonly watermarkRate?: number | undefined;
}
export const Properties: Type<Properties> = struct("Properties", () => [
  field(1, "version", string, "required"),
  field(2, "aggregates", list(string), "required"),
  field(3, "precision", string, "required"),
  field(4, "maxClients", i32, "optional"),
  field(5, "watermarkKey", string, "optional"),
  field(6, "watermarkBits", string, "optional"),
  field(7, "watermarkRate", i32, "optional"),
]);

export interface ExecuteRequest {
  readonly sql: string;
  readonly statement: bigint;
  readonly fetchSize?: number | undefined;
  readonly timeoutMs?: bigint | undefined;
}
export const ExecuteRequest: Type<ExecuteRequest> = struct("ExecuteRequest", () => [
  field(2, "sql", string, "required"),
  field(3, "statement", i64, "required"),
  field(4, "fetchSize", i32, "optional"),
  field(5, "timeoutMs", i64, "optional"),
]);

export interface BatchRequest {
  readonly statements: readonly string[];
}
export const BatchRequest: Type<BatchRequest> = struct("BatchRequest", () => [
  field(2, "statements", list(string), "required"),
]);

export interface Rows {
  readonly times: Uint8Array;
  readonly values: readonly Uint8Array[];
  readonly present: readonly Uint8Array[];
}
export const Rows: Type<Rows> = struct("Rows", () => [
  field(1, "times", binary, "required"),
  field(2, "values", list(binary), "required"),
  field(3, "present", list(binary), "required"),
]);

export interface UnalignedRows {
  readonly times: readonly Uint8Array[];
  readonly values: readonly Uint8Array[];
}
export const UnalignedRows: Type<UnalignedRows> = struct("UnalignedRows", () => [
  field(1, "times", list(binary), "required"),
  field(2, "values", list(binary), "required"),
]);

export interface Tracing {
  readonly activities: readonly string[];
  readonly elapsedMs: readonly bigint[];
  readonly series?: number | undefined;
  readonly files?: number | undefined;
  readonly blocks?: number | undefined;
  readonly rowsOfBlocks?: bigint | undefined;
  readonly blocksRead?: number | undefined;
}
export const Tracing: Type<Tracing> = struct("Tracing", () => [
  field(1, "activities", list(string), "required"),
  field(2, "elapsedMs", list(i64), "required"),
  field(3, "series", i32, "optional"),
  field(4, "files", i32, "optional"),
  field(6, "blocks", i32, "optional"),
  field(7, "rowsOfBlocks", i64, "optional"),
  field(10, "blocksRead", i32, "optional"),
]);

export interface ExecuteResponse {
  readonly status: Status;
  readonly query?: bigint | undefined;
  readonly columns?: readonly string[] | undefined;
  readonly operation?: string | undefined;
  readonly ignoresTime?: boolean | undefined;
  readonly types?: readonly string[] | undefined;
  readonly rows?: Rows | undefined;
  readonly unaligned?: UnalignedRows | undefined;
  readonly places?: ReadonlyMap<string, number> | undefined;
  readonly storageGroups?: readonly string[] | undefined;
  readonly aliases?: readonly number[] | undefined;
  readonly tracing?: Tracing | undefined;
  readonly blocks?: readonly Uint8Array[] | undefined;
  readonly hasMore?: boolean | undefined;
  readonly blockColumns?: readonly number[] | undefined;
}
export const ExecuteResponse: Type<ExecuteResponse> = struct("ExecuteResponse", () => [
  field(1, "status", Status, "required"),
  field(2, "query", i64, "optional"),
  field(3, "columns", list(string), "optional"),
  field(4, "operation", string, "optional"),
  field(5, "ignoresTime", bool, "optional"),
  field(6, "types", list(string), "optional"),
  field(7, "rows", Rows, "optional"),
  field(8, "unaligned", UnalignedRows, "optional"),
  field(9, "places", map(i32), "optional"),
  field(10, "storageGroups", list(string), "optional"),
  field(11, "aliases", list(byte), "optional"),
  field(12, "tracing", Tracing, "optional"),
  field(13, "blocks", list(binary), "optional"),
  field(14, "hasMore", bool, "optional"),
  field(17, "blockColumns", list(i32), "optional"),
]);

export interface FetchRequest {
  readonly fetchSize: number;
  readonly query: bigint;
  readonly timeoutMs?: bigint | undefined;
}
export const FetchRequest: Type<FetchRequest> = struct("FetchRequest", () => [
  field(3, "fetchSize", i32, "required"),
  field(4, "query", i64, "required"),
  field(6, "timeoutMs", i64, "optional"),
]);

export interface FetchResponse {
  readonly status: Status;
  readonly hasRows: boolean;
  readonly isAligned: boolean;
  readonly rows?: Rows | undefined;
  readonly unaligned?: UnalignedRows | undefined;
  readonly blocks?: readonly Uint8Array[] | undefined;
  readonly hasMore?: boolean | undefined;
}
export const FetchResponse: Type<FetchResponse> = struct("FetchResponse", () => [
  field(1, "status", Status, "required"),
  field(2, "hasRows", bool, "required"),
  field(3, "isAligned", bool, "required"),
  field(4, "rows", Rows, "optional"),
  field(5, "unaligned", UnalignedRows, "optional"),
  field(6, "blocks", list(binary), "optional"),
  field(7, "hasMore", bool, "optional"),
]);

export interface MetadataRequest {
  readonly type: string;
  readonly path?: string | undefined;
}
export const MetadataRequest: Type<MetadataRequest> = struct("MetadataRequest", () => [
  field(2, "type", string, "required"),
  field(3, "path", string, "optional"),
]);

export interface MetadataResponse {
  readonly status: Status;
  readonly json?: string | undefined;
  readonly columns?: readonly string[] | undefined;
  readonly dataType?: string | undefined;
}
export const MetadataResponse: Type<MetadataResponse> = struct("MetadataResponse", () => [
  field(1, "status", Status, "required"),
  field(2, "json", string, "optional"),
  field(3, "columns", list(string), "optional"),
  field(4, "dataType", string, "optional"),
]);

export interface CancelRequest {
  readonly query: bigint;
}
export const CancelRequest: Type<CancelRequest> = struct("CancelRequest", () => [
  field(2, "query", i64, "required"),
]);

export interface CloseRequest {
  readonly query?: bigint | undefined;
  readonly statement?: bigint | undefined;
}
export const CloseRequest: Type<CloseRequest> = struct("CloseRequest", () => [
  field(2, "query", i64, "optional"),
  field(3, "statement", i64, "optional"),
]);

export interface RawDataRequest {
  readonly paths: readonly string[];
  readonly fetchSize?: number | undefined;
  readonly from: bigint;
  readonly to: bigint;
  readonly statement: bigint;
  readonly timeoutMs?: bigint | undefined;
}
export const RawDataRequest: Type<RawDataRequest> = struct("RawDataRequest", () => [
  field(2, "paths", list(string), "required"),
  field(3, "fetchSize", i32, "optional"),
  field(4, "from", i64, "required"),
  field(5, "to", i64, "required"),
  field(6, "statement", i64, "required"),
  field(9, "timeoutMs", i64, "optional"),
]);

export interface LastDataRequest {
  readonly paths: readonly string[];
  readonly fetchSize?: number | undefined;
  readonly from: bigint;
  readonly statement: bigint;
  readonly timeoutMs?: bigint | undefined;
}
export const LastDataRequest: Type<LastDataRequest> = struct("LastDataRequest", () => [
  field(2, "paths", list(string), "required"),
  field(3, "fetchSize", i32, "optional"),
  field(4, "from", i64, "required"),
  field(5, "statement", i64, "required"),
  field(8, "timeoutMs", i64, "optional"),
]);

export interface AggregationRequest {
  readonly statement: bigint;
  readonly paths: readonly string[];
  readonly aggregates: readonly number[];
  readonly from?: bigint | undefined;
  readonly to?: bigint | undefined;
  readonly interval?: bigint | undefined;
  readonly step?: bigint | undefined;
  readonly fetchSize?: number | undefined;
  readonly timeoutMs?: bigint | undefined;
}
export const AggregationRequest: Type<AggregationRequest> = struct("AggregationRequest", () => [
  field(2, "statement", i64, "required"),
  field(3, "paths", list(string), "required"),
  field(4, "aggregates", list(i32), "required"),
  field(5, "from", i64, "optional"),
  field(6, "to", i64, "optional"),
  field(7, "interval", i64, "optional"),
  field(8, "step", i64, "optional"),
  field(9, "fetchSize", i32, "optional"),
  field(10, "timeoutMs", i64, "optional"),
]);

export interface FastLastRequest {
  readonly database: string;
  readonly device: string;
  readonly measurements: readonly string[];
  readonly fetchSize?: number | undefined;
  readonly statement: bigint;
  readonly timeoutMs?: bigint | undefined;
}
export const FastLastRequest: Type<FastLastRequest> = struct("FastLastRequest", () => [
  field(2, "database", string, "required"),
  field(3, "device", string, "required"),
  field(4, "measurements", list(string), "required"),
  field(5, "fetchSize", i32, "optional"),
  field(6, "statement", i64, "required"),
  field(9, "timeoutMs", i64, "optional"),
]);

export interface PrefixLastRequest {
  readonly prefix: readonly string[];
  readonly fetchSize?: number | undefined;
  readonly statement: bigint;
  readonly timeoutMs?: bigint | undefined;
}
export const PrefixLastRequest: Type<PrefixLastRequest> = struct("PrefixLastRequest", () => [
  field(2, "prefix", list(string), "required"),
  field(3, "fetchSize", i32, "optional"),
  field(4, "statement", i64, "required"),
  field(7, "timeoutMs", i64, "optional"),
]);

export interface RecordRequest {
  readonly device: string;
  readonly measurements: readonly string[];
  readonly values: Uint8Array;
  readonly time: bigint;
  readonly isAligned?: boolean | undefined;
}
export const RecordRequest: Type<RecordRequest> = struct("RecordRequest", () => [
  field(2, "device", string, "required"),
  field(3, "measurements", list(string), "required"),
  field(4, "values", binary, "required"),
  field(5, "time", i64, "required"),
  field(6, "isAligned", bool, "optional"),
]);

export interface TextRecordRequest {
  readonly device: string;
  readonly measurements: readonly string[];
  readonly values: readonly string[];
  readonly time: bigint;
  readonly isAligned?: boolean | undefined;
}
export const TextRecordRequest: Type<TextRecordRequest> = struct("TextRecordRequest", () => [
  field(2, "device", string, "required"),
  field(3, "measurements", list(string), "required"),
  field(4, "values", list(string), "required"),
  field(5, "time", i64, "required"),
  field(6, "isAligned", bool, "optional"),
]);

export interface RecordsRequest {
  readonly devices: readonly string[];
  readonly measurements: readonly (readonly string[])[];
  readonly values: readonly Uint8Array[];
  readonly times: readonly bigint[];
  readonly isAligned?: boolean | undefined;
}
export const RecordsRequest: Type<RecordsRequest> = struct("RecordsRequest", () => [
  field(2, "devices", list(string), "required"),
  field(3, "measurements", list(list(string)), "required"),
  field(4, "values", list(binary), "required"),
  field(5, "times", list(i64), "required"),
  field(6, "isAligned", bool, "optional"),
]);

export interface TextRecordsRequest {
  readonly devices: readonly string[];
  readonly measurements: readonly (readonly string[])[];
  readonly values: readonly (readonly string[])[];
  readonly times: readonly bigint[];
  readonly isAligned?: boolean | undefined;
}
export const TextRecordsRequest: Type<TextRecordsRequest> = struct("TextRecordsRequest", () => [
  field(2, "devices", list(string), "required"),
  field(3, "measurements", list(list(string)), "required"),
  field(4, "values", list(list(string)), "required"),
  field(5, "times", list(i64), "required"),
  field(6, "isAligned", bool, "optional"),
]);

export interface DeviceRecordsRequest {
  readonly device: string;
  readonly measurements: readonly (readonly string[])[];
  readonly values: readonly Uint8Array[];
  readonly times: readonly bigint[];
  readonly isAligned?: boolean | undefined;
}
export const DeviceRecordsRequest: Type<DeviceRecordsRequest> = struct("DeviceRecordsRequest", () => [
  field(2, "device", string, "required"),
  field(3, "measurements", list(list(string)), "required"),
  field(4, "values", list(binary), "required"),
  field(5, "times", list(i64), "required"),
  field(6, "isAligned", bool, "optional"),
]);

export interface DeviceTextRecordsRequest {
  readonly device: string;
  readonly measurements: readonly (readonly string[])[];
  readonly values: readonly (readonly string[])[];
  readonly times: readonly bigint[];
  readonly isAligned?: boolean | undefined;
}
export const DeviceTextRecordsRequest: Type<DeviceTextRecordsRequest> = struct("DeviceTextRecordsRequest", () => [
  field(2, "device", string, "required"),
  field(3, "measurements", list(list(string)), "required"),
  field(4, "values", list(list(string)), "required"),
  field(5, "times", list(i64), "required"),
  field(6, "isAligned", bool, "optional"),
]);

export interface TabletRequest {
  readonly device: string;
  readonly measurements: readonly string[];
  readonly values: Uint8Array;
  readonly times: Uint8Array;
  readonly types: readonly number[];
  readonly rows: number;
  readonly isAligned?: boolean | undefined;
  readonly isTable?: boolean | undefined;
  readonly isCompressed?: boolean | undefined;
  readonly encodings?: readonly number[] | undefined;
  readonly compression?: number | undefined;
}
export const TabletRequest: Type<TabletRequest> = struct("TabletRequest", () => [
  field(2, "device", string, "required"),
  field(3, "measurements", list(string), "required"),
  field(4, "values", binary, "required"),
  field(5, "times", binary, "required"),
  field(6, "types", list(i32), "required"),
  field(7, "rows", i32, "required"),
  field(8, "isAligned", bool, "optional"),
  field(9, "isTable", bool, "optional"),
  field(11, "isCompressed", bool, "optional"),
  field(12, "encodings", list(byte), "optional"),
  field(13, "compression", byte, "optional"),
]);

export interface TabletsRequest {
  readonly devices: readonly string[];
  readonly measurements: readonly (readonly string[])[];
  readonly values: readonly Uint8Array[];
  readonly times: readonly Uint8Array[];
  readonly types: readonly (readonly number[])[];
  readonly rows: readonly number[];
  readonly isAligned?: boolean | undefined;
}
export const TabletsRequest: Type<TabletsRequest> = struct("TabletsRequest", () => [
  field(2, "devices", list(string), "required"),
  field(3, "measurements", list(list(string)), "required"),
  field(4, "values", list(binary), "required"),
  field(5, "times", list(binary), "required"),
  field(6, "types", list(list(i32)), "required"),
  field(7, "rows", list(i32), "required"),
  field(8, "isAligned", bool, "optional"),
]);

export interface DeleteDataRequest {
  readonly paths: readonly string[];
  readonly from: bigint;
  readonly to: bigint;
}
export const DeleteDataRequest: Type<DeleteDataRequest> = struct("DeleteDataRequest", () => [
  field(2, "paths", list(string), "required"),
  field(3, "from", i64, "required"),
  field(4, "to", i64, "required"),
]);

export interface CreateSeriesRequest {
  readonly path: string;
  readonly type: number;
  readonly encoding: number;
  readonly compression: number;
  readonly settings?: ReadonlyMap<string, string> | undefined;
  readonly tags?: ReadonlyMap<string, string> | undefined;
  readonly attributes?: ReadonlyMap<string, string> | undefined;
  readonly alias?: string | undefined;
}
export const CreateSeriesRequest: Type<CreateSeriesRequest> = struct("CreateSeriesRequest", () => [
  field(2, "path", string, "required"),
  field(3, "type", i32, "required"),
  field(4, "encoding", i32, "required"),
  field(5, "compression", i32, "required"),
  field(6, "settings", map(string), "optional"),
  field(7, "tags", map(string), "optional"),
  field(8, "attributes", map(string), "optional"),
  field(9, "alias", string, "optional"),
]);

export interface CreateManySeriesRequest {
  readonly paths: readonly string[];
  readonly types: readonly number[];
  readonly encodings: readonly number[];
  readonly compressions: readonly number[];
  readonly settings?: readonly ReadonlyMap<string, string>[] | undefined;
  readonly tags?: readonly ReadonlyMap<string, string>[] | undefined;
  readonly attributes?: readonly ReadonlyMap<string, string>[] | undefined;
  readonly aliases?: readonly string[] | undefined;
}
export const CreateManySeriesRequest: Type<CreateManySeriesRequest> = struct("CreateManySeriesRequest", () => [
  field(2, "paths", list(string), "required"),
  field(3, "types", list(i32), "required"),
  field(4, "encodings", list(i32), "required"),
  field(5, "compressions", list(i32), "required"),
  field(6, "settings", list(map(string)), "optional"),
  field(7, "tags", list(map(string)), "optional"),
  field(8, "attributes", list(map(string)), "optional"),
  field(9, "aliases", list(string), "optional"),
]);

export interface CreateAlignedSeriesRequest {
  readonly device: string;
  readonly measurements: readonly string[];
  readonly types: readonly number[];
  readonly encodings: readonly number[];
  readonly compressions: readonly number[];
  readonly aliases?: readonly string[] | undefined;
  readonly tags?: readonly ReadonlyMap<string, string>[] | undefined;
  readonly attributes?: readonly ReadonlyMap<string, string>[] | undefined;
}
export const CreateAlignedSeriesRequest: Type<CreateAlignedSeriesRequest> = struct("CreateAlignedSeriesRequest", () => [
  field(2, "device", string, "required"),
  field(3, "measurements", list(string), "required"),
  field(4, "types", list(i32), "required"),
  field(5, "encodings", list(i32), "required"),
  field(6, "compressions", list(i32), "required"),
  field(7, "aliases", list(string), "optional"),
  field(8, "tags", list(map(string)), "optional"),
  field(9, "attributes", list(map(string)), "optional"),
]);

export interface CreateTemplateRequest {
  readonly name: string;
  readonly bytes?: Uint8Array | undefined;
  readonly measurements?: readonly (readonly string[])[] | undefined;
  readonly types?: readonly (readonly number[])[] | undefined;
  readonly encodings?: readonly (readonly number[])[] | undefined;
  readonly compressions?: readonly number[] | undefined;
}
export const CreateTemplateRequest: Type<CreateTemplateRequest> = struct("CreateTemplateRequest", () => [
  field(2, "name", string, "required"),
  field(3, "bytes", binary, "optional"),
  field(4, "measurements", list(list(string)), "optional"),
  field(5, "types", list(list(i32)), "optional"),
  field(6, "encodings", list(list(i32)), "optional"),
  field(7, "compressions", list(i32), "optional"),
]);

export interface AppendTemplateRequest {
  readonly name: string;
  readonly isAligned?: boolean | undefined;
  readonly measurements: readonly string[];
  readonly types: readonly number[];
  readonly encodings: readonly number[];
  readonly compressions: readonly number[];
}
export const AppendTemplateRequest: Type<AppendTemplateRequest> = struct("AppendTemplateRequest", () => [
  field(2, "name", string, "required"),
  field(3, "isAligned", bool, "optional"),
  field(4, "measurements", list(string), "required"),
  field(5, "types", list(i32), "required"),
  field(6, "encodings", list(i32), "required"),
  field(7, "compressions", list(i32), "required"),
]);

export interface TemplatePathRequest {
  readonly name: string;
  readonly path: string;
}
export const TemplatePathRequest: Type<TemplatePathRequest> = struct("TemplatePathRequest", () => [
  field(2, "name", string, "required"),
  field(3, "path", string, "required"),
]);

export interface UnsetTemplateRequest {
  readonly path: string;
  readonly name: string;
}
export const UnsetTemplateRequest: Type<UnsetTemplateRequest> = struct("UnsetTemplateRequest", () => [
  field(2, "path", string, "required"),
  field(3, "name", string, "required"),
]);

export interface DropTemplateRequest {
  readonly name: string;
}
export const DropTemplateRequest: Type<DropTemplateRequest> = struct("DropTemplateRequest", () => [
  field(2, "name", string, "required"),
]);

export interface UseTemplateRequest {
  readonly device: string;
}
export const UseTemplateRequest: Type<UseTemplateRequest> = struct("UseTemplateRequest", () => [
  field(2, "device", string, "required"),
]);

export interface UseTemplatesRequest {
  readonly devices: readonly string[];
}
export const UseTemplatesRequest: Type<UseTemplatesRequest> = struct("UseTemplatesRequest", () => [
  field(2, "devices", list(string), "required"),
]);

export interface QueryTemplateRequest {
  readonly name: string;
  readonly question: number;
  readonly measurement?: string | undefined;
}
export const QueryTemplateRequest: Type<QueryTemplateRequest> = struct("QueryTemplateRequest", () => [
  field(2, "name", string, "required"),
  field(3, "question", i32, "required"),
  field(4, "measurement", string, "optional"),
]);

export interface QueryTemplateResponse {
  readonly status: Status;
  readonly question: number;
  readonly result?: boolean | undefined;
  readonly count?: number | undefined;
  readonly names?: readonly string[] | undefined;
}
export const QueryTemplateResponse: Type<QueryTemplateResponse> = struct("QueryTemplateResponse", () => [
  field(1, "status", Status, "required"),
  field(2, "question", i32, "required"),
  field(3, "result", bool, "optional"),
  field(4, "count", i32, "optional"),
  field(5, "names", list(string), "optional"),
]);

export const METHODS = {
  openSession: method(struct<{ readonly request: OpenSessionRequest }>("openSession", () => [
  field(1, "request", OpenSessionRequest, "required"),
]), OpenSessionResponse),
  closeSession: method(struct<{  }>("closeSession", () => [
]), Status),
  requestStatementId: method(struct<{  }>("requestStatementId", () => [
]), i64),
  getTimeZone: method(struct<{  }>("getTimeZone", () => [
]), TimeZoneResponse),
  setTimeZone: method(struct<{ readonly request: SetTimeZoneRequest }>("setTimeZone", () => [
  field(1, "request", SetTimeZoneRequest, "required"),
]), Status),
  getProperties: method(struct<{  }>("getProperties", () => [
]), Properties),
  testConnectionEmptyRPC: method(struct<{  }>("testConnectionEmptyRPC", () => [
]), Status),
  fetchAllConnectionsInfo: method(struct<{  }>("fetchAllConnectionsInfo", () => [
]), ConnectionsResponse),
  getSystemStatus: method(struct<{  }>("getSystemStatus", () => [
]), SystemStatusResponse),
  getBackupConfiguration: method(struct<{  }>("getBackupConfiguration", () => [
]), BackupConfigurationResponse),
  executeStatement: method(struct<{ readonly request: ExecuteRequest }>("executeStatement", () => [
  field(1, "request", ExecuteRequest, "required"),
]), ExecuteResponse),
  executeQueryStatement: method(struct<{ readonly request: ExecuteRequest }>("executeQueryStatement", () => [
  field(1, "request", ExecuteRequest, "required"),
]), ExecuteResponse),
  executeUpdateStatement: method(struct<{ readonly request: ExecuteRequest }>("executeUpdateStatement", () => [
  field(1, "request", ExecuteRequest, "required"),
]), ExecuteResponse),
  executeRawDataQuery: method(struct<{ readonly request: RawDataRequest }>("executeRawDataQuery", () => [
  field(1, "request", RawDataRequest, "required"),
]), ExecuteResponse),
  executeLastDataQuery: method(struct<{ readonly request: LastDataRequest }>("executeLastDataQuery", () => [
  field(1, "request", LastDataRequest, "required"),
]), ExecuteResponse),
  fetchResults: method(struct<{ readonly request: FetchRequest }>("fetchResults", () => [
  field(1, "request", FetchRequest, "required"),
]), FetchResponse),
  executeBatchStatement: method(struct<{ readonly request: BatchRequest }>("executeBatchStatement", () => [
  field(1, "request", BatchRequest, "required"),
]), Status),
  closeOperation: method(struct<{ readonly request: CloseRequest }>("closeOperation", () => [
  field(1, "request", CloseRequest, "required"),
]), Status),
  cancelOperation: method(struct<{ readonly request: CancelRequest }>("cancelOperation", () => [
  field(1, "request", CancelRequest, "required"),
]), Status),
  fetchMetadata: method(struct<{ readonly request: MetadataRequest }>("fetchMetadata", () => [
  field(1, "request", MetadataRequest, "required"),
]), MetadataResponse),
  executeStatementV2: method(struct<{ readonly request: ExecuteRequest }>("executeStatementV2", () => [
  field(1, "request", ExecuteRequest, "required"),
]), ExecuteResponse),
  executeQueryStatementV2: method(struct<{ readonly request: ExecuteRequest }>("executeQueryStatementV2", () => [
  field(1, "request", ExecuteRequest, "required"),
]), ExecuteResponse),
  executeUpdateStatementV2: method(struct<{ readonly request: ExecuteRequest }>("executeUpdateStatementV2", () => [
  field(1, "request", ExecuteRequest, "required"),
]), ExecuteResponse),
  executeRawDataQueryV2: method(struct<{ readonly request: RawDataRequest }>("executeRawDataQueryV2", () => [
  field(1, "request", RawDataRequest, "required"),
]), ExecuteResponse),
  executeLastDataQueryV2: method(struct<{ readonly request: LastDataRequest }>("executeLastDataQueryV2", () => [
  field(1, "request", LastDataRequest, "required"),
]), ExecuteResponse),
  executeAggregationQuery: method(struct<{ readonly request: AggregationRequest }>("executeAggregationQuery", () => [
  field(1, "request", AggregationRequest, "required"),
]), ExecuteResponse),
  executeAggregationQueryV2: method(struct<{ readonly request: AggregationRequest }>("executeAggregationQueryV2", () => [
  field(1, "request", AggregationRequest, "required"),
]), ExecuteResponse),
  executeFastLastDataQueryForOneDeviceV2: method(struct<{ readonly request: FastLastRequest }>("executeFastLastDataQueryForOneDeviceV2", () => [
  field(1, "request", FastLastRequest, "required"),
]), ExecuteResponse),
  executeFastLastDataQueryForOnePrefixPath: method(struct<{ readonly request: PrefixLastRequest }>("executeFastLastDataQueryForOnePrefixPath", () => [
  field(1, "request", PrefixLastRequest, "required"),
]), ExecuteResponse),
  fetchResultsV2: method(struct<{ readonly request: FetchRequest }>("fetchResultsV2", () => [
  field(1, "request", FetchRequest, "required"),
]), FetchResponse),
  insertRecord: method(struct<{ readonly request: RecordRequest }>("insertRecord", () => [
  field(1, "request", RecordRequest, "required"),
]), Status),
  insertStringRecord: method(struct<{ readonly request: TextRecordRequest }>("insertStringRecord", () => [
  field(1, "request", TextRecordRequest, "required"),
]), Status),
  insertRecords: method(struct<{ readonly request: RecordsRequest }>("insertRecords", () => [
  field(1, "request", RecordsRequest, "required"),
]), Status),
  insertStringRecords: method(struct<{ readonly request: TextRecordsRequest }>("insertStringRecords", () => [
  field(1, "request", TextRecordsRequest, "required"),
]), Status),
  insertRecordsOfOneDevice: method(struct<{ readonly request: DeviceRecordsRequest }>("insertRecordsOfOneDevice", () => [
  field(1, "request", DeviceRecordsRequest, "required"),
]), Status),
  insertStringRecordsOfOneDevice: method(struct<{ readonly request: DeviceTextRecordsRequest }>("insertStringRecordsOfOneDevice", () => [
  field(1, "request", DeviceTextRecordsRequest, "required"),
]), Status),
  insertTablet: method(struct<{ readonly request: TabletRequest }>("insertTablet", () => [
  field(1, "request", TabletRequest, "required"),
]), Status),
  insertTablets: method(struct<{ readonly request: TabletsRequest }>("insertTablets", () => [
  field(1, "request", TabletsRequest, "required"),
]), Status),
  testInsertRecord: method(struct<{  }>("testInsertRecord", () => [
]), Status),
  testInsertStringRecord: method(struct<{  }>("testInsertStringRecord", () => [
]), Status),
  testInsertRecords: method(struct<{  }>("testInsertRecords", () => [
]), Status),
  testInsertStringRecords: method(struct<{  }>("testInsertStringRecords", () => [
]), Status),
  testInsertRecordsOfOneDevice: method(struct<{  }>("testInsertRecordsOfOneDevice", () => [
]), Status),
  testInsertTablet: method(struct<{  }>("testInsertTablet", () => [
]), Status),
  testInsertTablets: method(struct<{  }>("testInsertTablets", () => [
]), Status),
  setStorageGroup: method(struct<{ readonly path: string }>("setStorageGroup", () => [
  field(2, "path", string, "required"),
]), Status),
  deleteStorageGroups: method(struct<{ readonly paths: readonly string[] }>("deleteStorageGroups", () => [
  field(2, "paths", list(string), "required"),
]), Status),
  createTimeseries: method(struct<{ readonly request: CreateSeriesRequest }>("createTimeseries", () => [
  field(1, "request", CreateSeriesRequest, "required"),
]), Status),
  createMultiTimeseries: method(struct<{ readonly request: CreateManySeriesRequest }>("createMultiTimeseries", () => [
  field(1, "request", CreateManySeriesRequest, "required"),
]), Status),
  createAlignedTimeseries: method(struct<{ readonly request: CreateAlignedSeriesRequest }>("createAlignedTimeseries", () => [
  field(1, "request", CreateAlignedSeriesRequest, "required"),
]), Status),
  deleteTimeseries: method(struct<{ readonly paths: readonly string[] }>("deleteTimeseries", () => [
  field(2, "paths", list(string), "required"),
]), Status),
  deleteData: method(struct<{ readonly request: DeleteDataRequest }>("deleteData", () => [
  field(1, "request", DeleteDataRequest, "required"),
]), Status),
  createSchemaTemplate: method(struct<{ readonly request: CreateTemplateRequest }>("createSchemaTemplate", () => [
  field(1, "request", CreateTemplateRequest, "required"),
]), Status),
  appendSchemaTemplate: method(struct<{ readonly request: AppendTemplateRequest }>("appendSchemaTemplate", () => [
  field(1, "request", AppendTemplateRequest, "required"),
]), Status),
  pruneSchemaTemplate: method(struct<{ readonly request: TemplatePathRequest }>("pruneSchemaTemplate", () => [
  field(1, "request", TemplatePathRequest, "required"),
]), Status),
  dropSchemaTemplate: method(struct<{ readonly request: DropTemplateRequest }>("dropSchemaTemplate", () => [
  field(1, "request", DropTemplateRequest, "required"),
]), Status),
  setSchemaTemplate: method(struct<{ readonly request: TemplatePathRequest }>("setSchemaTemplate", () => [
  field(1, "request", TemplatePathRequest, "required"),
]), Status),
  unsetSchemaTemplate: method(struct<{ readonly request: UnsetTemplateRequest }>("unsetSchemaTemplate", () => [
  field(1, "request", UnsetTemplateRequest, "required"),
]), Status),
  setUsingTemplate: method(struct<{ readonly request: UseTemplateRequest }>("setUsingTemplate", () => [
  field(1, "request", UseTemplateRequest, "required"),
]), Status),
  unsetUsingTemplate: method(struct<{ readonly name: string; readonly path: string }>("unsetUsingTemplate", () => [
  field(2, "name", string, "required"),
  field(3, "path", string, "required"),
]), Status),
  createTimeseriesUsingSchemaTemplate: method(struct<{ readonly request: UseTemplatesRequest }>("createTimeseriesUsingSchemaTemplate", () => [
  field(1, "request", UseTemplatesRequest, "required"),
]), Status),
  querySchemaTemplate: method(struct<{ readonly request: QueryTemplateRequest }>("querySchemaTemplate", () => [
  field(1, "request", QueryTemplateRequest, "required"),
]), QueryTemplateResponse),
};
