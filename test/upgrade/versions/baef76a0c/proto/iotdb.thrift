// The requests and responses of Apache IoTDB clients, releases 0.12 to 2.x. Method names, field numbers and field types
// must match IoTDB's. Fields that affect no response are omitted. So is the session ID, because a connection has only
// one session.
// `npm run generate -- thrift` generates code from this file.

struct Address {
  1: required string host
  2: required i32 port
}

struct Status {
  1: required i32 code
  2: optional string message
  // One status per item of a batch request.
  3: optional list<Status> parts
  // The node to which the client should send its next request for this device.
  4: optional Address redirect
  // The request had no effect and may succeed later. Newer clients retry it.
  5: optional bool needsRetry
}

struct OpenSessionRequest {
  1: required i32 protocol
  2: required string zone
  3: optional string user
  4: optional string password
  5: optional map<string, string> configuration
}

struct OpenSessionResponse {
  1: required Status status
  2: required i32 protocol
  3: optional i64 session
  4: optional map<string, string> configuration
}

struct TimeZoneResponse {
  1: required Status status
  2: required string zone
}

struct ConnectionInfo {
  1: required string user
  2: required i64 logInMs
  // The client's `host:port`.
  3: required string from
  // 0 means Thrift.
  4: required i32 type
}

struct ConnectionsResponse {
  1: required list<ConnectionInfo> connections
}

struct SystemStatusResponse {
  1: required Status status
  2: required string mode
}

struct BackupConfigurationResponse {
  1: required Status status
  // Whether the server mirrors all writes to a secondary server.
  2: optional bool hasSecondary
}

struct SetTimeZoneRequest {
  2: required string zone
}

struct Properties {
  1: required string version
  2: required list<string> aggregates
  3: required string precision
  4: optional i32 maxClients
  // The 0.13 JDBC driver fails without these three fields. Later releases reuse their numbers.
  5: optional string watermarkKey
  6: optional string watermarkBits
  7: optional i32 watermarkRate
}

struct ExecuteRequest {
  2: required string sql
  3: required i64 statement
  4: optional i32 fetchSize
  5: optional i64 timeoutMs
}

struct BatchRequest {
  2: required list<string> statements
}

// Rows aligned by time: all timestamps, and for each column its non-null values and a presence bitmap.
struct Rows {
  1: required binary times
  2: required list<binary> values
  3: required list<binary> present
}

// The result of DISABLE ALIGN: each column has its own timestamps.
struct UnalignedRows {
  1: required list<binary> times
  2: required list<binary> values
}

// The statistics of TRACING SELECT. Clients display blocks in the time range as "chunks", and blocks read as "pages".
struct Tracing {
  1: required list<string> activities
  2: required list<i64> elapsedMs
  3: optional i32 series
  4: optional i32 files
  6: optional i32 blocks
  7: optional i64 rowsOfBlocks
  10: optional i32 blocksRead
}

struct ExecuteResponse {
  1: required Status status
  2: optional i64 query
  3: optional list<string> columns
  4: optional string operation
  5: optional bool ignoresTime
  6: optional list<string> types
  7: optional Rows rows
  8: optional UnalignedRows unaligned
  9: optional map<string, i32> places
  10: optional list<string> storageGroups
  11: optional list<byte> aliases
  12: optional Tracing tracing
  13: optional list<binary> blocks
  14: optional bool hasMore
  17: optional list<i32> blockColumns
}

struct FetchRequest {
  3: required i32 fetchSize
  4: required i64 query
  6: optional i64 timeoutMs
}

struct FetchResponse {
  1: required Status status
  2: required bool hasRows
  3: required bool isAligned
  4: optional Rows rows
  5: optional UnalignedRows unaligned
  6: optional list<binary> blocks
  7: optional bool hasMore
}

struct MetadataRequest {
  2: required string type
  3: optional string path
}

struct MetadataResponse {
  1: required Status status
  2: optional string json
  3: optional list<string> columns
  4: optional string dataType
}

struct CancelRequest {
  2: required i64 query
}

struct CloseRequest {
  2: optional i64 query
  3: optional i64 statement
}

struct RawDataRequest {
  2: required list<string> paths
  3: optional i32 fetchSize
  4: required i64 from
  // Exclusive.
  5: required i64 to
  6: required i64 statement
  9: optional i64 timeoutMs
}

struct LastDataRequest {
  2: required list<string> paths
  3: optional i32 fetchSize
  4: required i64 from
  5: required i64 statement
  8: optional i64 timeoutMs
}

struct AggregationRequest {
  2: required i64 statement
  3: required list<string> paths
  4: required list<i32> aggregates
  5: optional i64 from
  6: optional i64 to
  7: optional i64 interval
  8: optional i64 step
  9: optional i32 fetchSize
  10: optional i64 timeoutMs
}

struct FastLastRequest {
  2: required string database
  3: required string device
  4: required list<string> measurements
  5: optional i32 fetchSize
  6: required i64 statement
  9: optional i64 timeoutMs
}

struct PrefixLastRequest {
  // The components of one path.
  2: required list<string> prefix
  3: optional i32 fetchSize
  4: required i64 statement
  7: optional i64 timeoutMs
}

struct RecordRequest {
  2: required string device
  3: required list<string> measurements
  4: required binary values
  5: required i64 time
  6: optional bool isAligned
}

struct TextRecordRequest {
  2: required string device
  3: required list<string> measurements
  4: required list<string> values
  5: required i64 time
  6: optional bool isAligned
}

struct RecordsRequest {
  2: required list<string> devices
  3: required list<list<string>> measurements
  4: required list<binary> values
  5: required list<i64> times
  6: optional bool isAligned
}

struct TextRecordsRequest {
  2: required list<string> devices
  3: required list<list<string>> measurements
  4: required list<list<string>> values
  5: required list<i64> times
  6: optional bool isAligned
}

struct DeviceRecordsRequest {
  2: required string device
  3: required list<list<string>> measurements
  4: required list<binary> values
  5: required list<i64> times
  6: optional bool isAligned
}

struct DeviceTextRecordsRequest {
  2: required string device
  3: required list<list<string>> measurements
  4: required list<list<string>> values
  5: required list<i64> times
  6: optional bool isAligned
}

struct TabletRequest {
  2: required string device
  3: required list<string> measurements
  4: required binary values
  5: required binary times
  6: required list<i32> types
  7: required i32 rows
  8: optional bool isAligned
  9: optional bool isTable
  11: optional bool isCompressed
  // The encoding of the timestamps, then that of each column.
  12: optional list<byte> encodings
  13: optional byte compression
}

struct TabletsRequest {
  2: required list<string> devices
  3: required list<list<string>> measurements
  4: required list<binary> values
  5: required list<binary> times
  6: required list<list<i32>> types
  7: required list<i32> rows
  8: optional bool isAligned
}

struct DeleteDataRequest {
  2: required list<string> paths
  3: required i64 from
  4: required i64 to
}

struct CreateSeriesRequest {
  2: required string path
  3: required i32 type
  4: required i32 encoding
  5: required i32 compression
  6: optional map<string, string> settings
  7: optional map<string, string> tags
  8: optional map<string, string> attributes
  9: optional string alias
}

struct CreateManySeriesRequest {
  2: required list<string> paths
  3: required list<i32> types
  4: required list<i32> encodings
  5: required list<i32> compressions
  6: optional list<map<string, string>> settings
  7: optional list<map<string, string>> tags
  8: optional list<map<string, string>> attributes
  9: optional list<string> aliases
}

struct CreateAlignedSeriesRequest {
  2: required string device
  3: required list<string> measurements
  4: required list<i32> types
  5: required list<i32> encodings
  6: required list<i32> compressions
  7: optional list<string> aliases
  8: optional list<map<string, string>> tags
  9: optional list<map<string, string>> attributes
}

struct CreateTemplateRequest {
  2: required string name
  // Sent by 0.13 and later. Release 0.12 sends a list of names under this number, plus the fields below.
  3: optional binary bytes
  4: optional list<list<string>> measurements
  5: optional list<list<i32>> types
  6: optional list<list<i32>> encodings
  7: optional list<i32> compressions
}

struct AppendTemplateRequest {
  2: required string name
  3: optional bool isAligned
  4: required list<string> measurements
  5: required list<i32> types
  6: required list<i32> encodings
  7: required list<i32> compressions
}

struct TemplatePathRequest {
  2: required string name
  3: required string path
}

struct UnsetTemplateRequest {
  2: required string path
  3: required string name
}

struct DropTemplateRequest {
  2: required string name
}

struct UseTemplateRequest {
  2: required string device
}

struct UseTemplatesRequest {
  2: required list<string> devices
}

struct QueryTemplateRequest {
  2: required string name
  3: required i32 question
  4: optional string measurement
}

struct QueryTemplateResponse {
  1: required Status status
  2: required i32 question
  3: optional bool result
  4: optional i32 count
  5: optional list<string> names
}

service Clients {
  OpenSessionResponse openSession(1: OpenSessionRequest request)
  Status closeSession()
  i64 requestStatementId()
  TimeZoneResponse getTimeZone()
  Status setTimeZone(1: SetTimeZoneRequest request)
  Properties getProperties()
  Status testConnectionEmptyRPC()
  ConnectionsResponse fetchAllConnectionsInfo()
  SystemStatusResponse getSystemStatus()
  BackupConfigurationResponse getBackupConfiguration()

  ExecuteResponse executeStatement(1: ExecuteRequest request)
  ExecuteResponse executeQueryStatement(1: ExecuteRequest request)
  ExecuteResponse executeUpdateStatement(1: ExecuteRequest request)
  ExecuteResponse executeRawDataQuery(1: RawDataRequest request)
  ExecuteResponse executeLastDataQuery(1: LastDataRequest request)
  FetchResponse fetchResults(1: FetchRequest request)
  Status executeBatchStatement(1: BatchRequest request)
  Status closeOperation(1: CloseRequest request)
  Status cancelOperation(1: CancelRequest request)
  MetadataResponse fetchMetadata(1: MetadataRequest request)

  // Variants of the above for clients of release 1.0 and later, which receive rows as blocks.
  ExecuteResponse executeStatementV2(1: ExecuteRequest request)
  ExecuteResponse executeQueryStatementV2(1: ExecuteRequest request)
  ExecuteResponse executeUpdateStatementV2(1: ExecuteRequest request)
  ExecuteResponse executeRawDataQueryV2(1: RawDataRequest request)
  ExecuteResponse executeLastDataQueryV2(1: LastDataRequest request)
  ExecuteResponse executeAggregationQuery(1: AggregationRequest request)
  ExecuteResponse executeAggregationQueryV2(1: AggregationRequest request)
  ExecuteResponse executeFastLastDataQueryForOneDeviceV2(1: FastLastRequest request)
  ExecuteResponse executeFastLastDataQueryForOnePrefixPath(1: PrefixLastRequest request)
  FetchResponse fetchResultsV2(1: FetchRequest request)

  Status insertRecord(1: RecordRequest request)
  Status insertStringRecord(1: TextRecordRequest request)
  Status insertRecords(1: RecordsRequest request)
  Status insertStringRecords(1: TextRecordsRequest request)
  Status insertRecordsOfOneDevice(1: DeviceRecordsRequest request)
  Status insertStringRecordsOfOneDevice(1: DeviceTextRecordsRequest request)
  Status insertTablet(1: TabletRequest request)
  Status insertTablets(1: TabletsRequest request)

  // These return immediately. Clients use them to measure the connection.
  Status testInsertRecord()
  Status testInsertStringRecord()
  Status testInsertRecords()
  Status testInsertStringRecords()
  Status testInsertRecordsOfOneDevice()
  Status testInsertTablet()
  Status testInsertTablets()

  Status setStorageGroup(2: string path)
  Status deleteStorageGroups(2: list<string> paths)
  Status createTimeseries(1: CreateSeriesRequest request)
  Status createMultiTimeseries(1: CreateManySeriesRequest request)
  Status createAlignedTimeseries(1: CreateAlignedSeriesRequest request)
  Status deleteTimeseries(2: list<string> paths)
  Status deleteData(1: DeleteDataRequest request)

  Status createSchemaTemplate(1: CreateTemplateRequest request)
  Status appendSchemaTemplate(1: AppendTemplateRequest request)
  Status pruneSchemaTemplate(1: TemplatePathRequest request)
  Status dropSchemaTemplate(1: DropTemplateRequest request)
  Status setSchemaTemplate(1: TemplatePathRequest request)
  Status unsetSchemaTemplate(1: UnsetTemplateRequest request)
  Status setUsingTemplate(1: UseTemplateRequest request)
  Status unsetUsingTemplate(2: string name, 3: string path)
  Status createTimeseriesUsingSchemaTemplate(1: UseTemplatesRequest request)
  QueryTemplateResponse querySchemaTemplate(1: QueryTemplateRequest request)
}
