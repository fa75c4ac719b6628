/** A row of the error table. */
export interface ErrorSpec {
  /** A stable number, which is never reused. */
  readonly number: number;
  /** The status code that an IoTDB client gets for this error (reference: TSStatusCode). */
  readonly iotdb: number;
  /** True if the same call may succeed later or on another node. */
  readonly retryable: boolean;
  /** False if the call may or may not have taken effect. */
  readonly outcomeKnown: boolean;
  /**
   * Set if the call would fail on any node: `input` for invalid input, `data` for a conflict with schema or data.
   * Undefined if the call is valid but the cluster could not carry it out.
   */
  readonly judges: "input" | "data" | undefined;
  /** What the error means and what to do, for the manual. */
  readonly help: string;
}

const spec = (
  number: number,
  iotdb: number,
  help: string,
  flags: { retryable?: true; outcomeUnknown?: true } = {},
): ErrorSpec => ({
  number,
  iotdb,
  retryable: flags.retryable === true,
  outcomeKnown: flags.outcomeUnknown !== true,
  judges: undefined,
  help,
});

const wrongInput = (number: number, iotdb: number, help: string): ErrorSpec => ({
  ...spec(number, iotdb, help),
  judges: "input",
});

const wrongData = (number: number, iotdb: number, help: string): ErrorSpec => ({
  ...spec(number, iotdb, help),
  judges: "data",
});

/**
 * All errors that a user or operator can get. Numbers: 1xxx input, 2xxx schema and data, 3xxx cluster, 4xxx network,
 * 5xxx disk, 6xxx node.
 */
export const ERRORS = {
  SQL_SYNTAX: wrongInput(1001, 401, "The statement is not valid SQL."),
  SQL_SEMANTIC: wrongInput(
    1002,
    401,
    "The statement parses, but uses an invalid function, type or combination of clauses.",
  ),
  UNSUPPORTED: wrongInput(
    1003,
    703,
    "This version does not support the feature, or some nodes have not been upgraded yet.",
  ),
  VALUE_OUT_OF_RANGE: wrongInput(1004, 400, "A number is out of range for its type."),
  TIME_OUT_OF_RANGE: wrongInput(
    1005,
    400,
    "A timestamp overflows a signed 64-bit integer at the cluster's precision, or is after the year 9999. Its unit is probably finer than the cluster's.",
  ),
  TABLET_SHAPE: wrongInput(1006, 400, "A tablet or row is malformed: for example, its columns differ in length."),
  TABLET_TOO_LARGE: wrongInput(
    1007,
    413,
    "A write or message exceeds its size limit (raft_log_buffer_size for writes). Send smaller tablets.",
  ),
  BLOCK_MALFORMED: wrongInput(1008, 400, "An encoded block is malformed, or does not match its statistics."),
  FRAME_MALFORMED: wrongInput(1009, 400, "A network message cannot be decoded. The node closes the connection."),
  CONFIG_UNKNOWN_KEY: wrongInput(
    1010,
    400,
    "A configuration key is unknown or in the wrong file. See docs/configuration.md.",
  ),
  CONFIG_INVALID_VALUE: wrongInput(1011, 400, "A configuration value has the wrong type or is out of range."),
  CONFIG_CONFLICT: wrongInput(1012, 400, "Configuration values conflict with each other or with this node's address."),
  PATH_INVALID: wrongInput(1013, 315, "A path is malformed."),
  SEQUENCE_INVALID: wrongInput(1014, 400, "A client sent sequence numbers out of order or outside its window."),
  ACCESS_INVALID: wrongInput(
    1015,
    411,
    "A user name, role name, password or privilege is invalid or cannot be changed.",
  ),
  TSFILE_UNREADABLE: wrongInput(
    1016,
    400,
    "An IoTDB file is still open, truncated, damaged, too old or of another format. See docs/load-tsfile.md.",
  ),
  CSV_UNREADABLE: wrongInput(
    1017,
    400,
    "A file is not CSV, or its encoding, column headers or timestamps cannot be read. See docs/csv.md.",
  ),
  CSV_AMBIGUOUS: wrongInput(
    1018,
    400,
    "The date or number format of a CSV file is ambiguous. The message names the flag to set.",
  ),
  DEADBAND_INVALID: wrongInput(
    1019,
    318,
    "LOSS=SDT requires COMPDEV of at least 0, and COMPMAXTIME above COMPMINTIME.",
  ),
  REQUEST_INVALID: wrongInput(1030, 400, "The parameters, headers or body of an HTTP request are malformed."),
  SETUP_FAILED: wrongInput(
    1031,
    400,
    "A systemd service or the tables gateway could not be installed or started. See docs/plant.md.",
  ),
  CSV_CONFLICT: wrongInput(
    1032,
    400,
    "An import would replace points with other values, and has stopped before writing. See docs/csv.md.",
  ),

  PATH_NOT_FOUND: wrongData(2001, 304, "The series does not exist."),
  STORAGE_GROUP_NOT_FOUND: wrongData(
    2002,
    322,
    "The database does not exist. Inserts create it only with enable_auto_create_schema.",
  ),
  STORAGE_GROUP_EXISTS: wrongData(2003, 300, "The database already exists, or is above or below an existing one."),
  SERIES_EXISTS: wrongData(2004, 300, "The series already exists."),
  TYPE_MISMATCH: wrongData(2005, 400, "A value does not match the type of its series."),
  QUERY_TOO_LARGE: wrongData(2006, 411, "The query exceeds the per-query memory limit. Narrow it or use LIMIT."),
  QUERY_CANCELLED: wrongData(2007, 411, "The query was canceled."),
  QUERY_TIMEOUT: wrongData(2008, 701, "The query exceeded its timeout."),
  NO_PERMISSION: spec(2009, 602, "Permission denied. See docs/users.md."),
  ACCESS_NOT_FOUND: wrongData(
    2010,
    411,
    "The user or role does not exist, or does not have the privilege or role being revoked.",
  ),
  ACCESS_EXISTS: wrongData(
    2011,
    411,
    "The user or role already exists, or already has the privilege or role being granted.",
  ),
  ALIAS_EXISTS: wrongData(2012, 299, "The device already has a series with that name or alias."),
  PROPERTY_INVALID: wrongData(
    2013,
    303,
    "An encoding does not match the type, a tag or attribute is missing or already exists, or a series' tags and attributes would exceed 64 KiB.",
  ),
  CONTINUOUS_QUERY_EXISTS: wrongData(2020, 300, "The continuous query already exists."),
  CONTINUOUS_QUERY_NOT_FOUND: wrongData(2021, 300, "The continuous query does not exist."),
  CONTINUOUS_QUERY_LIMIT: wrongData(2022, 411, "The limit of 1,000 continuous queries and alerts is reached."),
  ALERT_EXISTS: wrongData(2023, 300, "The alert already exists. Change it with CREATE OR REPLACE ALERT."),
  ALERT_NOT_FOUND: wrongData(2024, 300, "The alert, or the instance to pause or resume, does not exist."),
  ALERT_NOT_DELIVERED: wrongData(
    2025,
    300,
    "The receiver did not accept the test message. Check `alert_receivers_file`.",
  ),
  USER_OWNS_QUERIES: wrongData(
    2026,
    411,
    "Dropping the user would stop alerts, continuous queries or subscriptions. Run REASSIGN OWNED, or drop them first.",
  ),
  ALERT_CONFLICT: wrongData(2027, 300, "The alert was changed after it was opened. Nothing was overwritten."),
  SUBSCRIPTION_EXISTS: wrongData(2080, 300, "The subscription already exists."),
  SUBSCRIPTION_NOT_FOUND: wrongData(2081, 300, "The subscription does not exist."),
  SUBSCRIPTION_LIMIT: wrongData(2082, 411, "The limit of 64 subscriptions, or of 16 for one user, is reached."),
  SUBSCRIPTION_TOKEN_INVALID: wrongData(2083, 411, "The token is damaged, or belongs to another subscription."),
  SUBSCRIPTION_TOKEN_OUTDATED: wrongData(
    2084,
    411,
    "A later batch was acknowledged, or another consumer has taken over. Call without a token to resume.",
  ),
  TEMPLATE_NOT_FOUND: wrongData(2030, 321, "The template does not exist."),
  TEMPLATE_NOT_SET: wrongData(2031, 324, "The template is not set on that path, or no device there uses it."),
  TEMPLATE_IN_USE: wrongData(2032, 326, "The template is still set or in use. See docs/templates.md."),
  TEMPLATE_CONFLICT: wrongData(2033, 327, "The change conflicts with an existing template or series."),
  SOURCE_CONFLICT: wrongData(
    2040,
    700,
    "A synced change conflicts with rows or properties in the target cluster. The target resolves it and notifies the sync client.",
  ),
  TEMPLATE_LIMIT: wrongData(
    2034,
    303,
    "There are too many templates or paths with a template, or a template is too large.",
  ),
  SERIES_LIMIT: wrongData(
    2050,
    303,
    "A node has reached max_series, and rejects the new series of this tenant. Delete series or raise the limit. See docs/series-limit.md.",
  ),
  DELETION_NOT_FOUND: wrongData(
    2060,
    700,
    "No listed deletion has this number: it has expired, was purged, or never existed.",
  ),
  UNDO_INCOMPLETE: spec(
    2061,
    700,
    "UNDO DELETION restored only part of the points. If nodes were unavailable, run it again when they are back.",
  ),
  PURGE_INCOMPLETE: spec(2065, 700, "PURGE DELETIONS emptied the list, but deleted points may remain on disk."),
  TYPE_CHANGED: spec(2069, 700, "A series was widened while the query was running. Run it again."),
  DASHBOARD_INVALID: wrongData(2090, 700, "The JSON is not a valid dashboard."),
  DASHBOARD_NOT_FOUND: wrongData(2091, 700, "The dashboard does not exist, or the user may not run any of its panels."),
  DASHBOARD_EXISTS: wrongData(2092, 700, "The owner already has a dashboard of this name."),
  DASHBOARD_CONFLICT: wrongData(2093, 700, "The dashboard was changed after it was opened. Nothing was overwritten."),
  DASHBOARD_LIMIT: wrongData(2094, 700, "The user or the cluster has no room for more dashboards."),

  NOT_LEADER: spec(3001, 702, "This replica is not the group's leader. The error names the leader, if known.", {
    retryable: true,
  }),
  NO_LEADER: spec(3002, 702, "The group currently has no leader.", { retryable: true }),
  OUTCOME_UNKNOWN: spec(3003, 701, "The write may or may not have taken effect: the response was lost or late.", {
    outcomeUnknown: true,
  }),
  OVERLOADED: spec(3004, 413, "A queue is full. Slow down and retry.", { retryable: true }),
  WRITE_TIMEOUT: spec(3005, 701, "The write was not committed in time, but may still commit.", {
    outcomeUnknown: true,
    retryable: true,
  }),
  CLUSTER_MISMATCH: spec(3006, 700, "The peer belongs to another cluster (its cluster UUID or name differs)."),
  NODE_MISMATCH: spec(
    3007,
    700,
    "The node at that address is not the expected member: its data directory was wiped or swapped. Restore the directory, or replace the node with add-node.sh --replace.",
  ),
  CONFIG_MISMATCH: spec(3008, 700, "A key that must match on all nodes differs."),
  ALREADY_FORMED: spec(
    3009,
    700,
    "An empty node tried to form a cluster that already exists. Restore its data directory, or add it with add-node.sh.",
  ),
  NOT_FORMED: spec(3010, 700, "The cluster has not formed yet: some seed nodes are missing.", { retryable: true }),
  GROUP_STOPPED: spec(
    3011,
    500,
    "The group stopped on this node because applying an entry failed or its log is damaged. Check the node's log. Other replicas may continue.",
    { retryable: true },
  ),
  CONSISTENCY_UNAVAILABLE: spec(
    3012,
    703,
    "No leader was confirmed in time, because a majority of the group is down or partitioned. Retry, or read at mid or weak. Also returned for an unknown consistency level.",
  ),
  SLOT_NOT_OWNED: spec(3013, 700, "The group does not own the device's slot. Refresh the partition table.", {
    retryable: true,
  }),
  LEADERSHIP_LOST: spec(3014, 701, "The leader changed during the write. Retry it in the same session.", {
    retryable: true,
    outcomeUnknown: true,
  }),
  BORDER_UNKNOWN: spec(
    3021,
    700,
    "A sync target or export refers to a log position unknown to this group: one side was rolled back. Restart the sync or export from scratch.",
  ),
  NOT_A_VOTER: spec(3015, 700, "The node is not a voter in the group, so it cannot lead it."),
  CONFIG_CHANGE_PENDING: spec(3016, 700, "The group's membership is changing, or its leader was just elected.", {
    retryable: true,
  }),

  NODE_REMOVED: spec(
    3017,
    700,
    "This node was removed from the cluster or fenced, and stops. To rejoin, add it with an empty data directory.",
  ),
  NODE_NOT_LOST: spec(
    3032,
    700,
    "`force-quorum` or a replacement would fence a running node. Reconnect it, or stop it.",
  ),
  NODE_UNKNOWN: spec(3018, 700, "No cluster member has that id or address."),
  CLUSTER_TOO_SMALL: spec(
    3019,
    700,
    "Fewer nodes than replicas would remain. Add a node first, or lower the number of replicas.",
  ),
  SOURCE_MISMATCH: spec(
    3022,
    700,
    "The source cluster was cloned or rolled back: the target already has different rows for that log position. Restart the sync client with --from-start.",
  ),
  SOURCE_SPLIT: spec(
    3023,
    700,
    "A source group split after these rows were read. The sync client rereads them automatically.",
  ),
  MOVE_PENDING: spec(3020, 700, "Another cluster change is in progress.", {
    retryable: true,
  }),
  JOB_RUNNING: spec(3024, 700, "A verify or repair job is already running.", {
    retryable: true,
  }),
  REPLICA_UNFIT: spec(3025, 700, "A repair cannot use that node's replicas, or has no majority to repair from."),
  EXPORT_REFUSED: spec(3027, 700, "The task cannot export to that destination or table. See docs/export.md."),
  EXPORT_NOT_FOUND: spec(3028, 700, "The export task does not exist."),
  LOSS_REFUSED: spec(
    3026,
    700,
    "Accepting data loss was refused: the file is intact, or another node may still have the missing data.",
  ),
  BACKUP_REFUSED: spec(3029, 700, "The backup location, key or backup cannot be used. See docs/backup.md."),
  BACKUP_DAMAGED: spec(
    3030,
    700,
    "Part of a backup is missing, truncated or modified. Use another backup, or skip that part with --accept-loss.",
  ),
  BACKUP_INCOMPLETE: spec(
    3031,
    700,
    "No backup was created, because a group could not provide its files. The next run reuses the uploaded files.",
  ),
  RELEASE_TOO_OLD: spec(3039, 700, "Upgrade the node or sync target."),
  READ_ONLY: spec(3040, 502, "The cluster is read-only until SET SYSTEM TO WRITABLE."),

  NET_UNREACHABLE: spec(4001, 706, "The peer cannot be reached.", { retryable: true }),
  NET_TIMEOUT: spec(4002, 701, "The peer did not respond in time.", { retryable: true, outcomeUnknown: true }),
  NET_CLOSED: spec(4003, 706, "The connection closed before the response arrived.", {
    retryable: true,
    outcomeUnknown: true,
  }),
  ADDRESS_IN_USE: spec(4004, 500, "Another process listens on that port, or an outgoing connection holds it."),
  TOO_MANY_CONNECTIONS: spec(
    4005,
    413,
    "Connections or sessions have reached max_concurrent_client_num, or what the open file limit allows.",
    {
      retryable: true,
    },
  ),
  UNAUTHENTICATED: spec(4006, 600, "Credentials are missing or wrong."),
  HOST_UNRESOLVED: spec(4007, 706, "A host name does not resolve."),
  TLS_FAILED: spec(
    4008,
    706,
    "Only one side of the connection uses TLS, or a certificate was rejected. See docs/security.md.",
  ),
  PROXY_REFUSED: spec(
    4009,
    706,
    "The sync client's HTTP proxy rejects the login, or does not allow a tunnel to the target. See docs/sync.md.",
  ),

  DISK_NOT_FOUND: spec(5001, 313, "A file is missing."),
  DISK_EXISTS: spec(5002, 313, "A file already exists, or a file is where a directory is expected."),
  DISK_FULL: spec(
    5003,
    413,
    "A disk is full, or has less free space than disk_low_water_bytes, or twice that for a tenant that holds most of the data. Writes resume once you free space.",
  ),
  DISK_IO: spec(
    5004,
    313,
    "The disk failed, or the operating system rejected an operation. The node stops. Check the message, and replace a failed disk.",
  ),
  DISK_CORRUPT: spec(5005, 313, "Data on disk failed its checksum."),
  DATA_DIR_IN_USE: spec(5006, 500, "Another process is using this data directory."),
  DATA_DIR_FOREIGN: spec(5007, 500, "The data directory belongs to another cluster or node."),
  DATA_DIR_STALE: spec(
    5011,
    500,
    "The data directory is a stale copy and is missing writes that the node acknowledged. Restore the latest one. Only if that is lost, start the node with add-node.sh --replace.",
  ),
  FORMAT_UNKNOWN: spec(5008, 313, "A file or record has a format that this version does not recognize."),
  NO_CHECKPOINT: spec(5009, 500, "The replica cannot create a snapshot before its first flush. Run FLUSH and retry.", {
    retryable: true,
  }),
  DISK_DENIED: spec(
    5010,
    313,
    "The operating system denied access to a file or directory. Change its owner (chown), use another directory, or mount the file system read-write.",
  ),

  SESSION_UNKNOWN: spec(6001, 601, "The session was closed, timed out, or was never opened on this node."),
  STATEMENT_UNKNOWN: spec(6002, 414, "No running statement has that id."),
  SHUTTING_DOWN: spec(6003, 500, "The node is stopping.", { retryable: true }),
  INTERNAL: spec(6004, 500, "Ringtide has a bug. Please report it with the node's log.", {
    outcomeUnknown: true,
  }),
} as const satisfies Record<string, ErrorSpec>;

export type ErrorCode = keyof typeof ERRORS;

/**
 * The only error class of the project. It has a stable code, and a message that says what happened, where, and what to
 * do.
 */
export class RingtideError extends Error {
  readonly code: ErrorCode;
  /** Machine-readable data, such as the leader or an offset. Must be JSON-serializable. */
  readonly details: Readonly<Record<string, unknown>>;

  constructor(
    code: ErrorCode,
    message: string,
    options: { readonly details?: Readonly<Record<string, unknown>>; readonly cause?: unknown } = {},
  ) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.name = "RingtideError";
    this.code = code;
    this.details = options.details ?? {};
  }

  get spec(): ErrorSpec {
    return ERRORS[this.code];
  }
}

export function isErrorCode(text: string): text is ErrorCode {
  return Object.hasOwn(ERRORS, text);
}

/** True for a RingtideError with one of these codes. */
export function hasCode(error: unknown, ...codes: readonly ErrorCode[]): error is RingtideError {
  return error instanceof RingtideError && codes.includes(error.code);
}

/** Whether a call failed because its node is down or stopping. */
export function isNodeDown(error: unknown): boolean {
  return hasCode(error, "NET_UNREACHABLE", "NET_TIMEOUT", "NET_CLOSED", "SHUTTING_DOWN");
}

/** Whether a call failed because its node is down, stopping or starting. */
export function isNodeAway(error: unknown): boolean {
  return isNodeDown(error) || hasCode(error, "NOT_FORMED");
}

/** Converts anything that was thrown to a RingtideError. Other errors become INTERNAL. */
export function asRingtideError(error: unknown): RingtideError {
  if (error instanceof RingtideError) return error;
  return new RingtideError("INTERNAL", error instanceof Error ? error.message : String(error), { cause: error });
}

/** Serializes an error's details as JSON, with bigints as strings. If that fails, the result describes the failure. */
export function detailsJson(error: RingtideError): string {
  try {
    return JSON.stringify(error.details, (_, value: unknown) => (typeof value === "bigint" ? value.toString() : value));
  } catch (problem) {
    return JSON.stringify({ unserialisable: String(problem) });
  }
}

/** The reverse of `detailsJson`. Text that is not a JSON object is kept under `unreadable`. */
export function parseDetails(json: string): Readonly<Record<string, unknown>> {
  if (json === "") return {};
  try {
    const parsed: unknown = JSON.parse(json);
    if (typeof parsed === "object" && parsed !== null) return { ...parsed };
  } catch {
    // The text is not JSON.
  }
  return { unreadable: json };
}

/** Checks an invariant, in production too. Throws INTERNAL when it does not hold. */
export function assert(condition: boolean, message: string): asserts condition {
  if (!condition) throw failedAssertion(message);
}

/** Returns the error that `assert` throws. Use it in hot paths, where building the message up front is too costly. */
export function failedAssertion(message: string): RingtideError {
  return new RingtideError("INTERNAL", `assertion failed: ${message}`);
}
