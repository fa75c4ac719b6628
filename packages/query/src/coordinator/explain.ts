import type { Clock } from "@ringtide/common";
import { type ExplainStatement, seriesIn } from "@ringtide/sql";
import { type ColumnBatch, columnFromValues, DataType, type Value } from "@ringtide/tsfile";
import type { ResultColumn, ResultSet, StepFigures } from "../api.ts";
import type { Merge, PlannedKey, ReplicaStep, Rows, RowsPlan, Step } from "../model.ts";
import { type QueryRun, showResult } from "./reply.ts";

const { TEXT, INT64, DOUBLE } = DataType;
const PLAN: readonly ResultColumn[] = [
  { name: "step", type: TEXT },
  { name: "where", type: TEXT },
  { name: "series", type: INT64 },
];
const FIGURES: readonly ResultColumn[] = [
  { name: "blocksRead", type: INT64 },
  { name: "blocksSkipped", type: INT64 },
  { name: "rows", type: INT64 },
  { name: "bytes", type: INT64 },
  { name: "ms", type: DOUBLE },
];

/** A row's values in column order. Omitted trailing values are null. */
type Line = readonly (Value | undefined)[];

/** Lists a query's steps, where each runs, and how many series it reads. ANALYZE runs it and adds statistics. */
export async function explain(
  run: QueryRun,
  { select, analyze }: ExplainStatement,
  steps: WatchedSteps,
  plan: RowsPlan,
  { batches }: Rows,
): Promise<ResultSet> {
  if (analyze) for await (const _ of batches) await run.pacer.pace();
  const { groups, series, bytes, blocks } = run.received;
  await run.close();
  const where = groups === 1 ? "a replica of 1 group" : `replicas of ${groups} groups`;
  const ofReplicas = replicaStepsOf(plan).map((step): Line => [describeStep(step), where]);
  const ofCoordinator = steps.figures.map(
    ({ name, rows, ms }): Line => [name, "this node", undefined, undefined, undefined, BigInt(rows), undefined, ms],
  );
  const counted = blocks === undefined ? [] : [BigInt(blocks.decoded), BigInt(blocks.inRange - blocks.decoded)];
  const [read, skipped] = counted;
  const scan: Line = ["scan", where, BigInt(series), read, skipped, undefined, BigInt(bytes)];
  const keys = [...new Set(seriesIn(select.tagCondition).map(({ text }) => text))];
  const choice: Line[] = keys.length === 0 ? [] : [[`choose series by the tags ${keys.join(", ")}`, where]];
  const lines: Line[] = [...choice, scan, ...ofReplicas, ...ofCoordinator];
  return table(
    analyze ? [...PLAN, ...FIGURES] : PLAN,
    lines.filter(([name]) => name !== undefined),
  );
}

function replicaStepsOf({ merge, replicaSteps }: RowsPlan): readonly ReplicaStep[] {
  return merge.by === "results" ? merge.inputs.flatMap(({ plan }) => replicaStepsOf(plan)) : replicaSteps;
}

function table(columns: readonly ResultColumn[], lines: readonly Line[]): ResultSet {
  async function* batches(): AsyncGenerator<ColumnBatch> {
    const values = columns.map(({ type }, at) =>
      columnFromValues(
        type,
        lines.map((line) => line[at]),
      ),
    );
    yield { rows: lines.length, times: undefined, columns: values };
  }
  return { ...showResult(columns), batches: batches() };
}

/** Measures the rows and time of the coordinator's steps, for EXPLAIN ANALYZE and tracing. */
export class WatchedSteps {
  readonly #clock: Clock;
  readonly #steps: WatchedStep[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Wraps the output of a step or a merge. One without a name is measured but not listed. */
  watch(rows: Rows, step: Step | Merge): Rows {
    const name = "by" in step ? describeMerge(step) : describeStep(step);
    const watched = new WatchedStep(name, this.#clock, this.#steps.at(-1));
    this.#steps.push(watched);
    return { ...rows, batches: watched.count(rows.batches) };
  }

  /** The statistics of all steps, except those that only arrange columns. */
  get figures(): readonly StepFigures[] {
    return this.#steps.flatMap(({ name, rows, ownMs }) => (name === undefined ? [] : [{ name, rows, ms: ownMs }]));
  }
}

class WatchedStep {
  readonly name: string | undefined;
  rows = 0;
  /** Includes the time of earlier steps. */
  totalMs = 0;
  readonly #clock: Clock;
  readonly #before: WatchedStep | undefined;

  constructor(name: string | undefined, clock: Clock, before: WatchedStep | undefined) {
    this.name = name;
    this.#clock = clock;
    this.#before = before;
  }

  /** Rounded to microseconds. */
  get ownMs(): number {
    return Math.round(Math.max(0, this.totalMs - (this.#before?.totalMs ?? 0)) * 1000) / 1000;
  }

  async *count(batches: AsyncGenerator<ColumnBatch>): AsyncGenerator<ColumnBatch> {
    try {
      for (;;) {
        const beganMs = this.#clock.monotonicMs();
        const next = await batches.next();
        this.totalMs += this.#clock.monotonicMs() - beganMs;
        if (next.done === true) return;
        this.rows += next.value.rows;
        yield next.value;
      }
    } finally {
      await batches.return(undefined);
    }
  }
}

/**
 * Returns a step's name for EXPLAIN and tracing, or undefined if it only arranges columns. Programs read these names,
 * so do not reword them.
 */
function describeStep(step: Step | ReplicaStep): string | undefined {
  switch (step.kind) {
    case "filter":
      return "filter";
    case "mark":
      return "filter, and mark the times for the other groups";
    case "windows":
    case "aggregate": {
      const calls = step.kind === "aggregate" ? step.items.filter(({ role }) => role !== "key") : step.items;
      const names = [...new Set(calls.map(({ name }) => name))].join(", ");
      if (calls.length < step.items.length)
        return `group by value${names === "" ? "" : ` and aggregate ${names}`}${inWindows(step.windows)}`;
      return `aggregate ${names}${"computed" in step ? " by level" : ""}${inWindows(step.windows)}`;
    }
    case "hold":
      return "hold each value until the next one";
    case "regroup":
      return "join the devices of each tag set";
    case "lastPoints":
      return "find the last point of each series";
    case "fillAt":
      return "find the points around the time";
    case "level":
      return "join the series of a level";
    case "tags":
      return `make a row for each value of the tags ${step.keys.join(", ")}`;
    case "compute":
      return (step.condition ?? step.isWhere) === undefined ? "compute" : "filter and compute";
    case "reverse":
      return "turn to descending time";
    case "choose":
      return "choose columns";
    case "fill":
      return "fill";
    case "withoutNull":
      return `leave out rows without ${step.quantifier === "any" ? "all values" : "any value"}`;
    case "sort":
      return `sort by ${step.keys.map(keyText).join(", ")}`;
    case "limit":
      return [
        ...(step.offset > 0 ? [`leave out ${rowsText(step.offset)}`] : []),
        ...(step.limit === undefined ? [] : [`take ${rowsText(step.limit)}`]),
      ].join(", ");
    case "measurements":
      return "merge by device";
    case "limitEach":
      return `${describeStep({ ...step, kind: "limit" })} of each tag set`;
    case "limitPartitions":
      return "choose tag sets";
    case "emptyWindows":
      return "add empty windows";
    case "pick":
      return "pick rows";
    case "seconds":
    case "zeroCounts":
    case "rowTime":
    case "keyColumns":
    case "notes":
    case "setNotes":
    case "columns":
    case "last":
    case "hide":
      return undefined;
  }
}

/** Devices are merged by the step `measurements`, which has the name. */
function describeMerge(merge: Merge): string | undefined {
  if (merge.by === "device") return undefined;
  if (merge.by !== "results") return `merge by ${merge.by}`;
  return merge.names.of === "fields" ? "merge subqueries" : "read the rows of the inner queries";
}

function rowsText(count: number): string {
  return count === 1 ? "1 row" : `${count} rows`;
}

/** For data-driven windows, the count is unknown until the query runs. */
interface Windows {
  readonly kind: string;
  readonly count?: number;
  readonly firsts?: readonly bigint[];
}

function inWindows(windows: Windows | undefined): string {
  if (windows === undefined) return "";
  const count = windows.count ?? windows.firsts?.length;
  return count === undefined ? ` in windows by ${windows.kind}` : ` in ${count} windows`;
}

function keyText({ by, descending }: PlannedKey): string {
  const name = by === "time" ? by : "name" in by ? by.name : by.text === "" ? "an expression" : by.text;
  return descending ? `${name} descending` : name;
}
