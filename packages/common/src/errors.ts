/** A row of the error table. */
export interface ErrorSpec {
  /** A stable number, which is never reused. */
  readonly number: number;
  /** The status code that an IoTDB client gets for this error (reference: TSStatusCode). */
  readonly iotdb: number;
  /** The same call may succeed later or at another node. */
  readonly retryable: boolean;
  /** False: the call may or may not have taken effect. */
  readonly outcomeKnown: boolean;
  /**
   * What is wrong with the call itself, wherever it is made: its input, or what it expects of schema and data.
   * Undefined: the call is fine, but the cluster could not do it.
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
  SQL_SYNTAX: wrongInput(
    1001,
    401,
    "The statement is not valid SQL. The message shows the place and what was expected.",
  ),
  SQL_SEMANTIC: wrongInput(
    1002,
    401,
    "The statement can be parsed, but has a wrong function, type or combination of clauses.",
  ),
  UNSUPPORTED: wrongInput(1003, 703, "The language has this, but this version does not."),
  VALUE_OUT_OF_RANGE: wrongInput(1004, 400, "A number does not fit its type."),
  TIME_OUT_OF_RANGE: wrongInput(
    1005,
    400,
    "A timestamp does not fit in signed 64 bits of the cluster's precision, or a row is after the year 9999. Then its time is probably in a finer unit than the cluster's.",
  ),
  TABLET_SHAPE: wrongInput(1006, 400, "The columns of a tablet have different lengths, or its counts do not match."),
  TABLET_TOO_LARGE: wrongInput(1007, 413, "One write is larger than raft_log_buffer_size. Send smaller tablets."),
  BLOCK_MALFORMED: wrongInput(1008, 400, "The bytes of a column block are malformed, or do not match its statistics."),
  FRAME_MALFORMED: wrongInput(
    1009,
    400,
    "A message on a port cannot be decoded. The connection is closed and counted.",
  ),
  CONFIG_UNKNOWN_KEY: wrongInput(1010, 400, "A configuration key does not exist. See docs/configuration.md."),
  CONFIG_INVALID_VALUE: wrongInput(1011, 400, "A configuration value has the wrong type or is out of range."),
  CONFIG_CONFLICT: wrongInput(1012, 400, "Configuration values contradict each other, or this node's address."),
  PATH_INVALID: wrongInput(1013, 315, "A path is malformed."),
  SEQUENCE_INVALID: wrongInput(1014, 400, "A client sent request numbers out of order or outside of its window."),
  ACCESS_INVALID: wrongInput(
    1015,
    411,
    "A name of a user or role, a password or a privilege is not valid, or it cannot be changed. The message says why.",
  ),
  TSFILE_UNREADABLE: wrongInput(
    1016,
    400,
    "A file of IoTDB is open, cut, damaged, too old or something else. The message says which. See docs/load-tsfile.md.",
  ),
  CSV_UNREADABLE: wrongInput(
    1017,
    400,
    "A file is no CSV, or its encoding, titles or times cannot be read. See docs/csv.md.",
  ),
  CSV_AMBIGUOUS: wrongInput(
    1018,
    400,
    "The dates or numbers of a CSV file can be read in two ways. The message names the flag that decides.",
  ),
  DEADBAND_INVALID: wrongInput(1019, 318, "LOSS=SDT needs COMPDEV from 0 on, and COMPMAXTIME above COMPMINTIME."),

  PATH_NOT_FOUND: wrongData(2001, 304, "There is no series of that name."),
  STORAGE_GROUP_NOT_FOUND: wrongData(
    2002,
    322,
    "There is no storage group of that name, and automatic creation is off.",
  ),
  STORAGE_GROUP_EXISTS: wrongData(2003, 300, "The storage group exists, or is above or below an existing one."),
  SERIES_EXISTS: wrongData(2004, 300, "The series exists."),
  TYPE_MISMATCH: wrongData(2005, 400, "A value's type is not the type of its series."),
  QUERY_TOO_LARGE: wrongData(2006, 411, "The query needs more memory than one query may use. Narrow it or use LIMIT."),
  QUERY_CANCELLED: wrongData(2007, 411, "The query was cancelled."),
  QUERY_TIMEOUT: wrongData(2008, 701, "The query took longer than its time-out."),
  NO_PERMISSION: spec(
    2009,
    602,
    "The user may not do this. The message names the privilege that is missing; see docs/users.md.",
  ),
  ACCESS_NOT_FOUND: wrongData(
    2010,
    411,
    "There is no user or role of that name, or it does not have what is to be taken from it.",
  ),
  ACCESS_EXISTS: wrongData(2011, 411, "The user or role exists, or has already what it is to be given."),
  ALIAS_EXISTS: wrongData(2012, 299, "The alias is the name or the alias of a series of the same device."),
  PROPERTY_INVALID: wrongData(
    2013,
    303,
    "An encoding does not fit its type, a tag or attribute is missing or exists already, or those of a series would take more than 64 KiB.",
  ),
  CONTINUOUS_QUERY_EXISTS: wrongData(2020, 300, "A continuous query of that name exists."),
  CONTINUOUS_QUERY_NOT_FOUND: wrongData(2021, 300, "There is no continuous query of that name."),
  CONTINUOUS_QUERY_LIMIT: wrongData(2022, 411, "The cluster has 1,000 continuous queries. Drop some."),
  TEMPLATE_NOT_FOUND: wrongData(2030, 321, "There is no template of that name."),
  TEMPLATE_NOT_SET: wrongData(2031, 324, "The template is not set on that path, or no device there uses it."),
  TEMPLATE_IN_USE: wrongData(2032, 326, "The template is set or used; the message says where. See docs/templates.md."),
  TEMPLATE_CONFLICT: wrongData(2033, 327, "A template or a series of that name is in the way; the message names it."),
  SOURCE_CONFLICT: wrongData(
    2040,
    700,
    "A change from another cluster conflicts with rows or properties in this one. The receiving node resolves it and informs the sender.",
  ),
  TEMPLATE_LIMIT: wrongData(2034, 303, "There are too many templates or paths with one, or they are too large."),

  NOT_LEADER: spec(3001, 702, "This replica does not lead the group; the error names the leader if known.", {
    retryable: true,
  }),
  NO_LEADER: spec(3002, 702, "The group has no leader at the moment.", { retryable: true }),
  OUTCOME_UNKNOWN: spec(
    3003,
    701,
    "The write may or may not have taken effect: the answer was lost or came too late.",
    { outcomeUnknown: true },
  ),
  OVERLOADED: spec(3004, 413, "A queue is full. Slow down and try again.", { retryable: true }),
  WRITE_TIMEOUT: spec(3005, 701, "The write was not committed in time; it may still be.", {
    outcomeUnknown: true,
    retryable: true,
  }),
  CLUSTER_MISMATCH: spec(3006, 700, "The other side belongs to another cluster (cluster UUID or name differ)."),
  NODE_MISMATCH: spec(
    3007,
    700,
    "The node at that address is not the member it should be: its data directory was wiped or exchanged. Restore that directory, or replace the node with add-node.sh --replace.",
  ),
  CONFIG_MISMATCH: spec(3008, 700, "A key that must agree on all nodes differs; the message names it and both values."),
  ALREADY_FORMED: spec(
    3009,
    700,
    "An empty node tried to form a cluster that exists already. Restore the node's data directory, or add the node with add-node.sh.",
  ),
  NOT_FORMED: spec(3010, 700, "The cluster has not formed yet: seeds are missing.", { retryable: true }),
  GROUP_STOPPED: spec(
    3011,
    500,
    "The group stopped on this node, because applying an entry failed or its log is damaged. See the node's log. Other nodes may continue.",
    { retryable: true },
  ),
  CONSISTENCY_UNAVAILABLE: spec(
    3012,
    703,
    "No leader could confirm in time that it leads, because a majority of the group is down or cut off. Try again, or read at mid or weak. Also: there is no such consistency level.",
  ),
  SLOT_NOT_OWNED: spec(3013, 700, "The group does not own the slot of this device. Fetch the partition table again.", {
    retryable: true,
  }),
  LEADERSHIP_LOST: spec(
    3014,
    701,
    "The leader changed during the write, which may or may not have taken effect. Repeat it in the same session.",
    {
      retryable: true,
      outcomeUnknown: true,
    },
  ),
  BORDER_UNKNOWN: spec(
    3021,
    700,
    "A copy outside of the cluster names a place that the group does not have. The group or the copy was set back: let the copy begin anew.",
  ),
  NOT_A_VOTER: spec(3015, 700, "That node is not a voter of the group, so it cannot lead it. Choose a voter."),
  CONFIG_CHANGE_PENDING: spec(
    3016,
    700,
    "The members of the group are being changed, or its leader has just been elected. Try again later.",
    { retryable: true },
  ),

  NODE_REMOVED: spec(
    3017,
    700,
    "This node was removed from the cluster, and stops. To bring the machine back, add it with an empty data directory.",
  ),
  NODE_UNKNOWN: spec(3018, 700, "No member of the cluster has that id or address."),
  CLUSTER_TOO_SMALL: spec(
    3019,
    700,
    "Fewer nodes would be left than a slot has replicas. Add a node first, or lower the number of replicas.",
  ),
  SOURCE_MISMATCH: spec(
    3022,
    700,
    "The sender of a copy is itself a copy, or was set back: this cluster has taken other rows for the same place. Let it begin anew under another name.",
  ),
  SOURCE_SPLIT: spec(
    3023,
    700,
    "A group of the sender has split since these rows were read. The sender reads them again, and goes on by itself.",
  ),
  MOVE_PENDING: spec(3020, 700, "Another change of the cluster is under way. Wait until it is done.", {
    retryable: true,
  }),
  JOB_RUNNING: spec(3024, 700, "A job that verifies or repairs replicas runs already. Wait for it, or stop it.", {
    retryable: true,
  }),
  REPLICA_UNFIT: spec(
    3025,
    700,
    "A repair cannot use that node's replicas, or there is no majority to repair from. The message says which, and what to do.",
  ),
  EXPORT_REFUSED: spec(
    3027,
    700,
    "A task cannot export to that destination or table. The message says why, and what to change (docs/export.md).",
  ),
  EXPORT_NOT_FOUND: spec(3028, 700, "There is no such task. `synctool-helper.sh status` lists those that export rows."),
  LOSS_REFUSED: spec(
    3026,
    700,
    "A data file is whole, or another node may still have what is missing. The message says who, and what to do.",
  ),
  BACKUP_REFUSED: spec(
    3029,
    700,
    "That place, key or backup cannot be used for this. The message says why, and what to change (docs/backup.md).",
  ),
  BACKUP_DAMAGED: spec(
    3030,
    700,
    "Something of a backup is missing, cut or changed. The message names it. Take another backup, or go on without it: --accept-loss.",
  ),
  BACKUP_INCOMPLETE: spec(
    3031,
    700,
    "A group could not give its files, so there is no new backup. The message names it. What was sent is kept for the next run.",
  ),
  READ_ONLY: spec(3040, 502, "The cluster takes no writes until SET SYSTEM TO WRITABLE."),

  NET_UNREACHABLE: spec(4001, 706, "The peer cannot be reached.", { retryable: true }),
  NET_TIMEOUT: spec(4002, 701, "The peer did not answer in time.", { retryable: true, outcomeUnknown: true }),
  NET_CLOSED: spec(4003, 706, "The connection ended before the answer.", { retryable: true, outcomeUnknown: true }),
  ADDRESS_IN_USE: spec(4004, 500, "Another program listens on that port. Stop it or choose another port."),
  TOO_MANY_CONNECTIONS: spec(4005, 413, "The door has max_concurrent_client_num connections.", { retryable: true }),
  UNAUTHENTICATED: spec(4006, 600, "The caller did not prove who it is."),
  HOST_UNRESOLVED: spec(4007, 706, "A host name does not resolve."),
  TLS_FAILED: spec(
    4008,
    706,
    "One side of a connection uses TLS and the other does not, or a certificate was refused. The message says which, and what to do; see docs/security.md.",
  ),

  DISK_NOT_FOUND: spec(5001, 313, "A file is missing."),
  DISK_EXISTS: spec(5002, 313, "A file exists that should not, or that should be a directory."),
  DISK_FULL: spec(
    5003,
    413,
    "A disk is full or nearly full; the message names the node. Below disk_low_water_bytes, inserts are refused, and below disk_reserve_bytes all writes. Make room, and the node continues by itself.",
  ),
  DISK_IO: spec(
    5004,
    313,
    "The disk failed, or the system refused an operation for the reason in the message. The node stops. If the disk failed, replace it.",
  ),
  DISK_CORRUPT: spec(5005, 313, "The checksum of bytes on the disk fails. The message names file and offset."),
  DATA_DIR_IN_USE: spec(5006, 500, "Another node uses this data directory."),
  DATA_DIR_FOREIGN: spec(5007, 500, "The data directory belongs to another cluster or node."),
  DATA_DIR_STALE: spec(
    5011,
    500,
    "The data directory is an older copy of the node's own: it lacks what the node acknowledged since. Put the newest one back, or start the node with add-node.sh --replace, which keeps the data files that are still good.",
  ),
  FORMAT_UNKNOWN: spec(5008, 313, "A file or record has a format version or kind that this version does not know."),
  NO_CHECKPOINT: spec(
    5009,
    500,
    "The replica cannot make a snapshot, because it has not closed a file yet. Run FLUSH and try again.",
    { retryable: true },
  ),
  DISK_DENIED: spec(
    5010,
    313,
    "The system does not let the node or script use a file or directory. The message names it, and the user without permission. Give it to that user (chown), use another directory, or mount the file system for writing.",
  ),

  SESSION_UNKNOWN: spec(
    6001,
    601,
    "This node does not have that session. It was closed, timed out, or never opened here.",
  ),
  STATEMENT_UNKNOWN: spec(6002, 414, "There is no running statement with that id."),
  SHUTTING_DOWN: spec(6003, 500, "The node is stopping.", { retryable: true }),
  INTERNAL: spec(6004, 500, "The program has a bug. Please report it with the node's log.", {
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
  /** Facts for programs, such as the leader or an offset. Must be JSON-serialisable. */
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

/** Converts anything that was thrown to a RingtideError. Other errors become INTERNAL. */
export function asRingtideError(error: unknown): RingtideError {
  if (error instanceof RingtideError) return error;
  return new RingtideError("INTERNAL", error instanceof Error ? error.message : String(error), { cause: error });
}

/** The details of an error as JSON. Bigints become texts. If the details cannot be serialised, the result says so. */
export function detailsJson(error: RingtideError): string {
  try {
    return JSON.stringify(error.details, (_, value: unknown) => (typeof value === "bigint" ? value.toString() : value));
  } catch (problem) {
    return JSON.stringify({ unserialisable: String(problem) });
  }
}

/** The reverse of `detailsJson`. Text that is no JSON object is kept under `unreadable`. */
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

/** What `assert` throws. For checks of each row or entry, where making a message in advance would cost too much. */
export function failedAssertion(message: string): RingtideError {
  return new RingtideError("INTERNAL", `assertion failed: ${message}`);
}
