import { MAX_CONTINUOUS_QUERIES } from "@ringtide/common";
import * as v from "valibot";
import { COUNT, FLAG, fields, ifValid, listOf, NAME, ofKind, TEXTS, TICKS, textUpTo } from "../base/command-schema.ts";
import { PROGRESS_NOTE } from "../base/progress.ts";
import { ALERT_PAUSE } from "./alert-pauses.ts";
import { ALERT_CHANGE } from "./alerts.ts";

/** This limit bounds the state that each node holds in memory. */
export const MAX_CONTINUOUS_SQL_LENGTH = 40_960;

const TEXT = textUpTo(MAX_CONTINUOUS_SQL_LENGTH);

/** The definition of a continuous query. Nodes parse `sql` with the settings of its creator's session. */
const DEFINITION = fields({
  name: TEXT,
  sql: TEXT,
  dialect: TEXT,
  zone: TEXT,
  user: TEXT,
  /** The creation time, in the cluster's timestamp precision. */
  created: TICKS,
  /** Without this, `--`, `&&` and spaces beyond ASCII end every unquoted name in `sql`, as they did up to 0.4.0. */
  hasWholeNames: FLAG,
  /** Without this, backquotes in `sql` enclose a text wherever one is allowed, as they did up to 0.5.0. */
  resolvesQuotedNames: FLAG,
  /** Without this, targets that INTO lists by position are not meant for `"d 1"` as a match of `d*`, as up to 0.5.0. */
  ignoresQuotes: FLAG,
  /** Set if `sql` is InfluxQL: the database to which the query belongs. */
  database: ifValid(TEXT),
  /** For an alert rule: the other paths of the definitions whose episodes and pauses it has inherited. */
  formerPaths: ifValid(listOf(TEXT)),
  /** Requires the feature `sqlVersions`. Without this, a text in Ringtide's SQL has the meaning that 0.6.0 gave it. */
  sqlVersion: ifValid(COUNT),
});

export interface ContinuousDefinition extends v.InferOutput<typeof DEFINITION> {
  /** The latest start among the inherited episodes and pauses. The meta group sets it, and only with `formerPaths`. */
  readonly inheritedUntil?: string;
  /** How the meaning of a rewritten text differs from the one that it was created with. */
  readonly changes?: readonly string[];
  /** For a rewritten alert rule: the original names of its values, by the new text of their aggregates. */
  readonly valueNames?: Readonly<Record<string, string>>;
  /** Set by ALTER CQ: the query only reports the changes in windows that it has written. */
  readonly withoutRepair?: true;
}

/** Assigns a query to a node, provided that its attempt number is still `before`. */
const ASSIGNMENT = fields({ place: COUNT, before: COUNT, node: COUNT });
export type Assignment = v.InferOutput<typeof ASSIGNMENT>;

const ALERT_DEFINITION = { order: DEFINITION, salt: TEXT, receiver: v.optional(TEXT), labels: TEXTS };

const REPLACE_ALERT = ofKind("replaceAlert", {
  ...ALERT_DEFINITION,
  created: TICKS,
  /** Which part of the definition differs. Each value includes the changes of those before it. */
  part: v.picklist(["destination", "condition", "grouping"]),
  /** The first run of the former definition. An unchanged condition continues there if no progress is stored yet. */
  firstRun: ifValid(TICKS),
});
export type ReplaceAlertCommand = v.InferOutput<typeof REPLACE_ALERT>;
export type ReplacedPart = ReplaceAlertCommand["part"];

/** Requires the feature `reassignedQueries`. Affects all queries and rules of `from`, including its orphans. */
const REASSIGN_QUERIES = ofKind("reassignQueries", {
  from: NAME,
  to: NAME,
  /** From the credential of `to`. */
  salt: TEXT,
  /** The definitions for which the privileges were checked. The command fails if `from` has any other. */
  checked: listOf(fields({ place: COUNT, created: TICKS }), MAX_CONTINUOUS_QUERIES),
});
export type ReassignCommand = v.InferOutput<typeof REASSIGN_QUERIES>;

/** Requires the feature `sqlVersions`. Replaces a text that has no version, and affects 0 queries otherwise. */
const REWRITE_QUERY = ofKind("rewriteQuery", {
  place: COUNT,
  created: TICKS,
  sql: TEXT,
  sqlVersion: COUNT,
  changes: listOf(NAME),
  valueNames: ifValid(TEXTS),
});
export type RewriteCommand = v.InferOutput<typeof REWRITE_QUERY>;

const REFRESH_QUERY = ofKind("refreshQuery", { name: TEXT, created: TICKS, from: TICKS, to: TICKS });
export type RefreshCommand = v.InferOutput<typeof REFRESH_QUERY>;

export const CONTINUOUS_COMMAND = v.variant("kind", [
  /** `salt` comes from the creator's credential, and distinguishes the creator from a later user with the same name. */
  ofKind("createContinuousQuery", { order: DEFINITION, salt: TEXT }),
  /** With `created`, which requires `checkedDrops`, a drop applies only to the query that was created at that time. */
  ofKind("dropContinuousQuery", { name: TEXT, created: ifValid(TICKS) }),
  ofKind("assignContinuousQueries", { assignments: listOf(ASSIGNMENT, MAX_CONTINUOUS_QUERIES) }),
  /** Gives all of the node's queries a new attempt number, which is returned as the outcome. */
  ofKind("renewContinuousQueries", { node: COUNT }),
  ofKind("noteContinuousProgress", { notes: listOf(PROGRESS_NOTE, MAX_CONTINUOUS_QUERIES) }),
  /** This command and the next two require the feature `alerts`. */
  ofKind("createAlert", ALERT_DEFINITION),
  ofKind("dropAlert", { name: TEXT, at: TICKS, created: ifValid(TICKS) }),
  /** Affects 1 rule, or 0 if the attempt or the change is outdated. */
  ofKind("changeAlert", { place: COUNT, attempt: COUNT, change: ALERT_CHANGE }),
  /**
   * These three, and a rule without a receiver, require the feature `alertManagement`. `created` identifies the
   * definition for which the user's privileges were checked.
   */
  REPLACE_ALERT,
  ofKind("pauseAlert", { name: TEXT, created: TICKS, pause: ALERT_PAUSE }),
  /** Ends the pause of one instance, or else all pauses. Affects that many pauses. */
  ofKind("resumeAlert", { name: TEXT, created: TICKS, key: ifValid(v.string()), at: ifValid(TICKS) }),
  REASSIGN_QUERIES,
  REWRITE_QUERY,
  /** These two require the feature `repairedQueries`. */
  REFRESH_QUERY,
  ofKind("alterQuery", { name: TEXT, created: TICKS, repairs: v.boolean() }),
]);
export type ContinuousCommand = v.InferOutput<typeof CONTINUOUS_COMMAND>;
