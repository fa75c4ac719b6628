/* Runs the query of an alert rule for one window. */
import { Pacer } from "@ringtide/common";
import { type AnswerStyle, columnOfConstant, findTagSets, OWN_ANSWERS, type PartitionedBatch } from "@ringtide/query";
import { type Column, hasBit } from "@ringtide/tsfile";
import type { Guard } from "../access/guard.ts";
import { on } from "../access/needs.ts";
import type { Queries, WorkingQuery } from "../queries.ts";
import type { StatementRequest } from "../requests.ts";
import type { Session } from "../session.ts";
import { type Rule, withoutPoints } from "./definition.ts";
import { VerdictBuilder, type VerdictOptions, type Verdicts } from "./instances.ts";

export interface EvaluationParts {
  readonly guard: Guard;
  readonly queries: Queries;
}

interface RuleRun {
  readonly session: Session;
  readonly request: StatementRequest;
  /** The inclusive end of the window. */
  readonly at: bigint;
}

export interface Evaluation extends Verdicts {
  /** What the rule does not watch, although its creator may expect it to. */
  readonly warnings: readonly string[];
}

/** The `*` of SILENT must not match the devices below those of ON, and notes would cost requests in every run. */
const ANSWERS: AnswerStyle = { ...OWN_ANSWERS, fixesDepth: true, hasNotes: false };

const SETS_PER_STEP = 4096;

export const NO_INSTANCES = "no device matches the rule";

/** Evaluates a rule at `strong` consistency. A query that fails midway gives no verdicts at all. */
export function evaluate(parts: EvaluationParts, rule: Rule, run: RuleRun & VerdictOptions): Promise<Evaluation> {
  return withRuleQuery(parts, rule, run, async (query) => {
    const select = rule.selectAt(run.at);
    const result = await query.open(select, {
      answers: ANSWERS,
      takesSets: true,
      takesDevices: true,
      mixesDevices: true,
    });
    // ALIGN BY TAGS omits the sets without points, so they come from the schema.
    const listing = { ...select, ...(result.skipped && { skipped: result.skipped }) };
    const options = { ...query.options, answers: ANSWERS };
    const sets =
      select.alignByTags &&
      (await query.askLeaders((cluster) => findTagSets(listing, rule.measurements, cluster, options)));
    const builder = new VerdictBuilder(rule, run);
    for await (const batch of result.batches) {
      const { partitions, columns } = batch as PartitionedBatch;
      for (let row = 0; row < batch.rows; row++) {
        const key = partitions[row] as string;
        builder.add(key, sets === undefined ? maskOfDevice(rule, columns, row) : (sets.get(key) ?? 0), columns, row);
        sets?.delete(key);
      }
    }
    if (sets !== undefined && sets.size > 0) await addEmptySets(builder, rule, sets, query);
    query.check();
    const verdicts = builder.finish();
    return { ...verdicts, warnings: [...(result.skipNotes ?? []), ...(verdicts.matched === 0 ? [NO_INSTANCES] : [])] };
  });
}

/** Calls `read` within the limits of a query. Throws NO_PERMISSION unless the user may read everything in ON. */
export async function withRuleQuery<T>(
  { guard, queries }: EvaluationParts,
  rule: Rule,
  { session, request, at }: RuleRun,
  read: (query: WorkingQuery) => Promise<T>,
): Promise<T> {
  const paths = rule.statement.paths.map(({ text }) => text);
  await guard.require(session.principal, on("READ_TIMESERIES", paths), request.sql);
  const statement = rule.selectAt(at);
  // Nothing holds from now() on, so without this tick a duration could never equal OVER.
  const now = at + 1n;
  return await queries.use(
    { session, statement, request, now, watch: guard.watch(session.principal, statement) },
    read,
  );
}

function maskOfDevice({ countColumns }: Rule, columns: readonly Column[], row: number): number {
  let mask = 0;
  for (let bit = 0; bit < countColumns.length; bit++) {
    const column = countColumns[bit];
    if (column === undefined || hasBit((columns[column] as Column).present, row)) mask |= 1 << bit;
  }
  return mask;
}

async function addEmptySets(
  builder: VerdictBuilder,
  rule: Rule,
  sets: ReadonlyMap<string, number>,
  { options }: WorkingQuery,
): Promise<void> {
  const pacer = new Pacer(options.deadline.clock);
  const columns = rule.columns.map((expression) => columnOfConstant(withoutPoints(expression), options.now));
  let count = 0;
  for (const [key, mask] of sets) {
    builder.add(key, mask, columns, 0);
    if (++count % SETS_PER_STEP === 0 && pacer.isDue) await pacer.pace();
  }
}
