/* Checks a rule against the schema and the data before CREATE ALERT stores it. */
import { asRingtideError, hasCode, parentOf, RingtideError, ticksOf, ttlText, ttlTopOf } from "@ringtide/common";
import {
  closestName,
  findMeasurements,
  type NamedSeries,
  type Note,
  OWN_RULES,
  plainNote,
  warningNote,
} from "@ringtide/query";
import { nodesOfTarget } from "@ringtide/sql";
import { shortestTtl } from "../continuous/source-ttl.ts";
import type { SessionServiceOptions } from "../options.ts";
import type { WorkingQuery } from "../queries.ts";
import type { StatementRequest } from "../requests.ts";
import type { Session } from "../session.ts";
import { hintsOnStoredQuery } from "../stored-hints.ts";
import { timestampNotes } from "./blind-texts.ts";
import { conditionNotes } from "./condition-notes.ts";
import type { Rule } from "./definition.ts";
import { type Evaluation, type EvaluationParts, evaluate, NO_INSTANCES, withRuleQuery } from "./evaluate.ts";
import { tagWarnings } from "./tag-warnings.ts";

const TIMEOUT_MS = 3000;
const MAX_EXAMPLES = 3;

/**
 * Returns the notes of CREATE ALERT, or throws if the rule cannot work. Unknown names are only warnings, because a rule
 * may be created before its sensors have sent anything.
 */
export async function checkNewRule(
  options: SessionServiceOptions,
  parts: EvaluationParts,
  rule: Rule,
  session: Session,
  request: StatementRequest,
): Promise<readonly Note[]> {
  // A TTL may just have been changed through another node.
  await options.cluster.coordinator.catchUpMetaForWrite();
  checkTtl(rule, options);
  const at = options.cluster.time.nowTicks();
  const run = { session, request: { ...request, numbering: undefined, timeoutMs: TIMEOUT_MS }, at };
  const notes: Note[] = [];
  try {
    const trial = await evaluate(parts, rule, {
      ...run,
      firing: new Set(),
      maxFired: MAX_EXAMPLES,
      ignoresSilence: false,
    });
    notes.push(plainNote(summaryOf(rule, trial)));
    const warnings = await withRuleQuery(parts, rule, run, async (query) => [
      ...trial.warnings.filter((warning) => warning !== NO_INSTANCES),
      ...(await checkMeasurements(rule, query)),
      ...(await tagWarnings(rule, trial.matched > 0, query)),
    ]);
    notes.push(...warnings.map(warningNote));
    if (rule.columns.length > 0)
      await withRuleQuery(parts, rule, run, async (query) => {
        const select = rule.selectAt(at, rule.columns);
        const rules = { ...OWN_RULES, fixesDepth: true };
        for await (const hint of hintsOnStoredQuery(query, select, request.sql, rules)) notes.push(hint);
      });
    notes.push(...(await withRuleQuery(parts, rule, run, (query) => timestampNotes(options, rule, query))));
  } catch (error) {
    if (hasCode(error, "SQL_SEMANTIC", "TYPE_MISMATCH", "PATH_INVALID", "NO_PERMISSION", "QUERY_CANCELLED"))
      throw error;
    notes.push(warningNote(`the dry run of the alert failed: ${asRingtideError(error).message}`));
  }
  return [...notes, ...conditionNotes(rule, at, options.precision)];
}

function checkTtl({ statement }: Rule, { cluster, precision }: SessionServiceOptions): void {
  const series = statement.paths.map(({ text }) => [...nodesOfTarget(text), "*"]);
  const ttl = shortestTtl(series, cluster);
  if (ttl === undefined || statement.overTicks <= ticksOf(ttl.ttlMs, precision)) return;
  throw new RingtideError(
    "SQL_SEMANTIC",
    `OVER is longer than the TTL of ${ttlTopOf(ttl.path)}, whose points expire after ${ttlText(ttl.ttlMs)}: shorten OVER, or set a longer TTL`,
  );
}

function summaryOf({ statement }: Rule, { matched, fired, overflow }: Evaluation): string {
  const instances = `${matched} ${statement.tagKeys === undefined ? "device" : "tag set"}${matched === 1 ? "" : "s"}`;
  const outcome = (statement.forTicks ?? 0n) > 0n ? "be pending" : "fire";
  const summary = `the alert matches ${instances}, and ${fired.length + overflow} would ${outcome} now`;
  const examples = fired.map(({ name }) => name).join("; ");
  return fired.length === 0 ? summary : `${summary}: ${examples}${overflow > 0 ? ` and ${overflow} more` : ""}`;
}

/** Returns warnings about the measurements that ON misses. Throws if ON names series. */
async function checkMeasurements({ statement, measurements }: Rule, query: WorkingQuery): Promise<string[]> {
  const find = async (patterns: readonly string[]): Promise<ReadonlyMap<string, readonly NamedSeries[]>> => {
    const fixed = patterns.map((pattern) => (pattern.endsWith(".*") ? `${pattern}!` : pattern));
    return await query.askLeaders((cluster) => findMeasurements(fixed, cluster, query.options));
  };
  const has = async (devices: readonly string[], name: string): Promise<boolean> =>
    devices.length > 0 && (await find(devices.map((device) => `${device}.${name}`))).size > 0;
  const paths = statement.paths.map(({ text }) => text);
  const open = paths.filter((path) => /\.\*\*?$/.test(path));
  const named = paths.filter((path) => !open.includes(path));
  const parents = open
    .map((path) => parentOf(nodesOfTarget(path)))
    .filter((parent) => parent !== "root" && !paths.includes(parent));
  const subtrees = paths.filter((path) => !path.endsWith(".**")).map((path) => `${path}.**`);
  const warnings: string[] = [];
  for (const name of measurements) {
    const series = name === "*" ? "any series" : `the measurement ${name}`;
    if (await has(parents, name)) {
      warnings.push(
        `the alert leaves out ${parents.join(", ")} itself, which has ${name === "*" ? "series" : name}: add it to ON`,
      );
      continue;
    }
    if (await has(paths, name)) continue;
    const known = await find(paths.map((path) => `${path}.*`));
    if (known.size === 0 && named.length > 0 && (await find(named)).size > 0)
      throw new RingtideError(
        "SQL_SEMANTIC",
        `ON takes devices, not series: write ON ${[...new Set(named.map((path) => parentOf(nodesOfTarget(path))))].join(", ")}, and name the measurement in WHEN`,
      );
    const meant = closestName(name, new Set(known.keys()));
    let advice = meant === undefined ? "" : `: did you mean ${meant}?`;
    if (await has(subtrees, name)) advice = `: write ON ${subtrees.join(", ")} for the devices below`;
    warnings.push(`no device of ${paths.join(", ")} has ${series}${advice}`);
  }
  return warnings;
}
