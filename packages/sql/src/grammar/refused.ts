import { assert } from "@ringtide/common";
import type { Syntax } from "../syntax.ts";
import { isQuoted, piecesOf } from "./pieces.ts";
import { Fault } from "./tokens.ts";

/**
 * A pattern for the first words of a statement, and the advice to give. In the pattern, `'` matches a quoted string.
 */
type Refusal = readonly [words: string, instead: string];

const NO_INDEXES = "there are no similarity indexes. top_k finds the largest values";

/** What to do instead of renaming a series. */
export const NO_RENAMING =
  "a series keeps its path. ALTER TIMESERIES … UPSERT ALIAS=name gives it a second name. To move it, copy its points with SELECT … INTO … WITH TAGS, then use DELETE TIMESERIES";
const NO_RENAMED_PATHS =
  "devices and databases keep their paths. Copy the points with SELECT ** INTO root.new.::(::) FROM root.old WITH TAGS, then delete the old series";
const NO_RENAMED_USERS = "users cannot be renamed or locked. Create a new user and drop the old one";
const ABOVE_SERIES = "(?:DEVICES?|DATABASES?|STORAGE GROUP)";

/** IoTDB statements that Ringtide does not support. The first matching row wins. */
const REFUSALS: readonly Refusal[] = [
  [
    "(?:CREATE|DROP) FUNCTION|(?:CREATE|DROP) TEMPORARY FUNCTION|SHOW TEMPORARY FUNCTIONS",
    "Ringtide does not load Java functions. SHOW FUNCTIONS lists the built-in ones, which expressions can combine",
  ],
  [
    "(?:CREATE(?: STATELESS| STATEFUL)?|DROP|START|STOP) TRIGGER",
    "Ringtide does not load Java triggers. Use a continuous query to derive series from others",
  ],
  ["(?:CREATE|DROP|START|STOP) SERVICE|SHOW SERVICES", "Ringtide does not load Java services. Run them as clients"],
  [
    "(?:CREATE|DROP|LOAD|UNLOAD) MODEL|SHOW (?:LOADED MODELS|MODELS|TRAILS|TRIALS|AINODES|AI_DEVICES)|REMOVE AINODE|CALL INFERENCE",
    "there are no models. Read the rows with a client, or export them to a table",
  ],
  [
    "LOAD CONFIGURATION - ?GLOBAL|SET CONFIGURATION",
    "edit the configuration file of each node, then run LOAD CONFIGURATION there",
  ],
  [
    "SHOW (?:ALL )?CONFIGURATION",
    "SHOW VARIABLES lists the cluster-wide settings. The others are in the configuration file of each node",
  ],
  ["LOAD TIMESERIES", "use import-csv.sh to load CSV files"],
  ["LOAD(?= ')", "nodes do not read files for clients. Use load-tsfile.sh to load TsFiles"],
  [
    "(?:REMOVE|MOVE|UNLOAD|SETTLE)(?= ')",
    "the cluster manages its data files. DELETE FROM removes rows, FULL MERGE frees their disk space, and backup.sh copies them",
  ],
  [
    "(?:CREATE|ALTER|DROP|START|STOP|SHOW) PIPE(?:S|SINKS?|SINKTYPE|PLUGINS?|SERVER)?",
    "there are no pipes. start-sync-client.sh sends rows to another cluster, and synctool-helper.sh exports them to tables",
  ],
  [
    "(?:CREATE|ALTER|DROP|SHOW) (?:TOPICS?|SUBSCRIPTIONS?)",
    "there are no topics. Run CREATE SUBSCRIPTION in the shell and fetch its changes over HTTP, or export rows with synctool-helper.sh",
  ],
  [
    "(?:SET|CANCEL|PAUSE|RESUME|SHOW(?: ALL)?) ARCHIVING",
    "export the rows to a table with synctool-helper.sh, and let them expire with SET TTL",
  ],
  [
    "(?:DELETE|DROP) PARTITION|(?:SHOW|COUNT) (?:TIMESLOTID|TIMEPARTITION)",
    "there are no time partitions. DELETE FROM … WHERE time … deletes a time range",
  ],
  [
    "SHOW (?:DATA |SCHEMA )?(?:REGIONID|SERIESSLOTID)",
    "nodetool partition shows the slot and group of a device, and SHOW REGIONS shows the nodes of each group",
  ],
  [
    "(?:MIGRATE|RECONSTRUCT|EXTEND|REMOVE) REGION|REMOVE (?:DATANODE|CONFIGNODE)",
    "the cluster places its replicas automatically. Use add-node.sh and remove-node.sh to change its nodes",
  ],
  ["(?:START|STOP) REPAIR DATA", "use nodetool verify and nodetool repair to check and repair replicas"],
  ["VERIFY CONNECTION|SHOW DISK_USAGE", "nodetool status and nodetool doctor report the health of the nodes"],
  ["SET SYSTEM TO ERROR", "the mode must be READONLY or WRITABLE"],
  [`RENAME ${ABOVE_SERIES}`, NO_RENAMED_PATHS],
  ["RENAME USER", NO_RENAMED_USERS],
  ["RENAME(?! ROLE )|MOVE(?= TIMESERIES | ROOT\\.)", NO_RENAMING],
  ["UPDATE", "to replace a value, INSERT a point with the same time"],
  ["(?:CREATE|DROP) INDEX|SELECT TOP(?= \\d)", NO_INDEXES],
  ["DESCRIBE|DESC|SHOW METADATA", "SHOW TIMESERIES lists the series"],
  [
    "(?:SET|SHOW) (?:SPACE|THROTTLE) QUOTA",
    "the configuration limits the concurrent work of each user, and SET TTL limits how long rows are kept",
  ],
  [
    "(?:CREATE|ALTER|DROP|DELETE|SHOW) VIEW",
    "there are no views. An alias gives a series a second name, and a continuous query stores computed results",
  ],
  [
    "SET SQL_DIALECT ?= ?TABLE|USE|(?:CREATE|ALTER|DROP) TABLE|SHOW (?:TABLES|CURRENT_DATABASE)",
    "there is no table model. For SQL with joins, run `ringtide tables`, or export rows with synctool-helper.sh",
  ],
];

/** Matches a path, which quoted names split into several pieces. */
const PATH = "\\S+ (?:(?:'|\\.\\S*) )*";

/** Like `REFUSALS`, for words later in a statement: the text before them, the words, and the advice. */
const CLAUSES: readonly (readonly [before: string, ...Refusal])[] = [
  ["SELECT .* ", "(?:LIKE|CONTAIN)(?= ?\\()", NO_INDEXES],
  ["SELECT .* LIKE ' ", "ESCAPE", "use a backslash to escape % or _"],
  [
    "CREATE (?:CONTINUOUS QUERY|CQ) .* ",
    "WITH TAGS",
    "a continuous query does not copy tags. Tag its targets with ALTER DEVICE, or use ALIGN BY TAGS",
  ],
  ["ALTER USER \\S+ ", "RENAME|ACCOUNT", NO_RENAMED_USERS],
  [`ALTER ${ABOVE_SERIES} ${PATH}`, "RENAME", NO_RENAMED_PATHS],
  // With two names, the statement was meant to rename a tag, so it gets an ordinary syntax error.
  [`ALTER TIMESERIES ${PATH}`, "RENAME (?:TO|AS|COLUMN|MEASUREMENT)|RENAME(?= \\S+(?: ;)?$)", NO_RENAMING],
  [`ALTER (?:SERIES |TIME SERIES |MEASUREMENT |(?=ROOT\\.))${PATH}`, "RENAME", NO_RENAMING],
  [
    "ALTER TIMESERIES \\S+ ",
    "SET (?:DATA TYPE|STORAGE_PROPERTIES)",
    "INT32 can become INT64, and any number DOUBLE, but no other type or encoding can change. Use SELECT … INTO to copy its points to a new series",
  ],
];

const PATTERNS = [...REFUSALS.map((refusal) => ["", ...refusal] as const), ...CLAUSES].map(
  ([before, words, instead]) => [new RegExp(`^(${before})(${words})(?= |\\(|$)`), instead] as const,
);

/** A mistake in such a statement gets an ordinary syntax error. */
const OWN_SUBSCRIPTION = /^(?:CREATE|DROP|SHOW) SUBSCRIPTION\b/;

/** Only this many characters of a statement are examined. */
const MAX_LENGTH = 4096;

/** Returns the UNSUPPORTED fault for a statement that failed to parse, if it is a known IoTDB statement. */
export function refusalOf(sql: string, { escapesQuotes, hasSubscriptions }: Syntax): Fault | undefined {
  const pieces = piecesOf(sql.slice(0, MAX_LENGTH), escapesQuotes);
  const words = pieces.map((piece) => (isQuoted(piece) ? "'" : piece.text.toUpperCase())).join(" ");
  if (hasSubscriptions && OWN_SUBSCRIPTION.test(words)) return undefined;
  for (const [pattern, instead] of PATTERNS) {
    const [, before, name] = pattern.exec(words) ?? [];
    if (before === undefined || name === undefined) continue;
    const at = before.split(" ").length - 1;
    const [first, last] = [pieces[at], pieces[at + name.split(" ").length - 1]];
    assert(first !== undefined && last !== undefined, "each matched word corresponds to a piece");
    const place = { offset: first.offset, length: last.offset + last.text.length - first.offset };
    return new Fault("UNSUPPORTED", place, `${name} is not supported: ${instead}`);
  }
  return undefined;
}
