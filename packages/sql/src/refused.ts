import { assert } from "@ringtide/common";
import { isQuoted, piecesOf } from "./pieces.ts";
import { Fault } from "./tokens.ts";

/** The words with which statements begin, and why they are refused. In the pattern, `'` stands for a text in quotes. */
type Refusal = readonly [words: string, instead: string];

const NO_INDEXES = "there are no indexes of similar sequences. top_k finds the largest values";

/** What to do instead of renaming a series. */
export const NO_RENAMING =
  "a series keeps its path. ALTER TIMESERIES … UPSERT ALIAS=name gives it a second name. To move it, copy its points with SELECT … INTO, then use DELETE TIMESERIES";
const NO_RENAMED_PATHS =
  "devices and storage groups keep their paths. Copy the points with SELECT ** INTO root.new.::(::) FROM root.old, then delete the old series";
const NO_RENAMED_USERS = "users are neither renamed nor locked. Create another one, and drop this one";
const ABOVE_SERIES = "(?:DEVICES?|DATABASES?|STORAGE GROUP)";

/** What the grammars of IoTDB can say, and Ringtide will not do. The first row that fits counts. */
const REFUSALS: readonly Refusal[] = [
  [
    "(?:CREATE|DROP) FUNCTION|(?:CREATE|DROP) TEMPORARY FUNCTION|SHOW TEMPORARY FUNCTIONS",
    "functions in Java are not loaded. SHOW FUNCTIONS lists the built-in ones, and expressions combine them",
  ],
  [
    "(?:CREATE(?: STATELESS| STATEFUL)?|DROP|START|STOP) TRIGGER",
    "triggers in Java are not loaded. A continuous query derives series from others",
  ],
  ["(?:CREATE|DROP|START|STOP) SERVICE|SHOW SERVICES", "services in Java are not loaded. Run them as clients"],
  [
    "(?:CREATE|DROP|LOAD|UNLOAD) MODEL|SHOW (?:LOADED MODELS|MODELS|TRAILS|TRIALS|AINODES|AI_DEVICES)|REMOVE AINODE|CALL INFERENCE",
    "there are no models. Read the rows with a client, or export them to a table",
  ],
  ["LOAD CONFIGURATION - ?GLOBAL|SET CONFIGURATION", "change the file of each node, and send it LOAD CONFIGURATION"],
  ["SHOW (?:ALL )?CONFIGURATION", "SHOW VARIABLES has what the nodes agree on, and the file of each node has the rest"],
  ["LOAD TIMESERIES", "import-csv.sh reads CSV files"],
  ["LOAD(?= ')", "nodes read no files for clients. load-tsfile.sh writes the rows of TsFiles into the cluster"],
  [
    "(?:REMOVE|MOVE|UNLOAD|SETTLE)(?= ')",
    "data files belong to the cluster. DELETE FROM removes rows, FULL MERGE frees their room, and backup.sh copies them",
  ],
  [
    "(?:CREATE|ALTER|DROP|START|STOP|SHOW) PIPE(?:S|SINKS?|SINKTYPE|PLUGINS?|SERVER)?",
    "there are no pipes. start-sync-client.sh sends rows to another cluster, and synctool-helper.sh exports them to tables",
  ],
  [
    "(?:CREATE|ALTER|DROP|SHOW) (?:TOPICS?|SUBSCRIPTIONS?)",
    "there are no subscriptions. Ask for new rows with SELECT, or have synctool-helper.sh export them to a table",
  ],
  [
    "(?:SET|CANCEL|PAUSE|RESUME|SHOW(?: ALL)?) ARCHIVING",
    "export the rows to a table with synctool-helper.sh, and let them expire with SET TTL",
  ],
  [
    "(?:DELETE|DROP) PARTITION|(?:SHOW|COUNT) (?:TIMESLOTID|TIMEPARTITION)",
    "rows are not kept in partitions of time. DELETE FROM … WHERE time … deletes a range",
  ],
  [
    "SHOW (?:DATA |SCHEMA )?(?:REGIONID|SERIESSLOTID)",
    "nodetool partition tells the slot and the group of a device, and SHOW REGIONS where the groups are",
  ],
  [
    "(?:MIGRATE|RECONSTRUCT|EXTEND|REMOVE) REGION|REMOVE (?:DATANODE|CONFIGNODE)",
    "the cluster places its replicas by itself. add-node.sh and remove-node.sh change its nodes",
  ],
  ["(?:START|STOP) REPAIR DATA", "nodetool verify and nodetool repair look after the replicas"],
  ["VERIFY CONNECTION|SHOW DISK_USAGE", "nodetool status and nodetool doctor tell how the nodes are"],
  ["SET SYSTEM TO ERROR", "the cluster is READONLY or WRITABLE"],
  [`RENAME ${ABOVE_SERIES}`, NO_RENAMED_PATHS],
  ["RENAME USER", NO_RENAMED_USERS],
  ["RENAME(?! ROLE )|MOVE(?= TIMESERIES | ROOT\\.)", NO_RENAMING],
  ["UPDATE", "INSERT at the time of a point replaces its value"],
  ["(?:CREATE|DROP) INDEX|SELECT TOP(?= \\d)", NO_INDEXES],
  ["DESCRIBE|DESC|SHOW METADATA", "SHOW TIMESERIES tells what there is"],
  [
    "(?:SET|SHOW) (?:SPACE|THROTTLE) QUOTA",
    "the configuration limits what each user may have under way, and SET TTL how long rows stay",
  ],
  [
    "(?:CREATE|ALTER|DROP|DELETE|SHOW) VIEW",
    "there are no views. An alias is a second name of a series, and a continuous query keeps what is computed",
  ],
  [
    "SET SQL_DIALECT ?= ?TABLE|USE|(?:CREATE|ALTER|DROP) TABLE|SHOW (?:TABLES|CURRENT_DATABASE)",
    "there is no table model. For SQL with joins, export rows to a table with synctool-helper.sh",
  ],
];

/** A path. Quoted names cut it into several pieces. */
const PATH = "\\S+ (?:(?:'|\\.\\S*) )*";

/** The same for words further behind: what stands before them, the words, and why. */
const CLAUSES: readonly (readonly [before: string, ...Refusal])[] = [
  ["SELECT .* ", "(?:LIKE|CONTAIN)(?= ?\\()", NO_INDEXES],
  ["SELECT .* LIKE ' ", "ESCAPE", "a backslash before % or _ makes it a character like others"],
  ["ALTER USER \\S+ ", "RENAME|ACCOUNT", NO_RENAMED_USERS],
  [`ALTER ${ABOVE_SERIES} ${PATH}`, "RENAME", NO_RENAMED_PATHS],
  // With two names, the statement was meant to rename a tag, and has an ordinary mistake.
  [`ALTER TIMESERIES ${PATH}`, "RENAME (?:TO|AS|COLUMN|MEASUREMENT)|RENAME(?= \\S+(?: ;)?$)", NO_RENAMING],
  [`ALTER (?:SERIES |TIME SERIES |MEASUREMENT |(?=ROOT\\.))${PATH}`, "RENAME", NO_RENAMING],
  [
    "ALTER TIMESERIES \\S+ ",
    "SET (?:DATA TYPE|STORAGE_PROPERTIES)",
    "a series keeps its type and encoding. SELECT … INTO copies its points to a new one",
  ],
];

const PATTERNS = [...REFUSALS.map((refusal) => ["", ...refusal] as const), ...CLAUSES].map(
  ([before, words, instead]) => [new RegExp(`^(${before})(${words})(?= |\\(|$)`), instead] as const,
);

/** Of a longer statement only the beginning is looked at. */
const MAX_LENGTH = 4096;

/** The refusal of a text that is no statement of ours. Undefined when it is none of IoTDB's either. */
export function refusalOf(sql: string, escapesQuotes: boolean): Fault | undefined {
  const pieces = piecesOf(sql.slice(0, MAX_LENGTH), escapesQuotes);
  const words = pieces.map((piece) => (isQuoted(piece) ? "'" : piece.text.toUpperCase())).join(" ");
  for (const [pattern, instead] of PATTERNS) {
    const [, before, name] = pattern.exec(words) ?? [];
    if (before === undefined || name === undefined) continue;
    const at = before.split(" ").length - 1;
    const [first, last] = [pieces[at], pieces[at + name.split(" ").length - 1]];
    assert(first !== undefined && last !== undefined, "words are pieces");
    const place = { offset: first.offset, length: last.offset + last.text.length - first.offset };
    return new Fault("UNSUPPORTED", place, `${name} is not supported: ${instead}`);
  }
  return undefined;
}
