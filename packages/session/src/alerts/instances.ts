/* Decides from the rows of a rule's query which instances fire and which resolve. */
import { type Episode, FAILING_INSTANCE, OVERFLOW_INSTANCE } from "@ringtide/cluster";
import { valuesOfSet } from "@ringtide/query";
import { type Column, DataType, hasBit, valueAt } from "@ringtide/tsfile";
import { type Aggregate, type Comparison, type Condition, holdsAt, type Rule, type TimeTest } from "./definition.ts";

/** A device or tag set whose state changes. */
export interface Instance {
  /** The path of the device, or the `TagSet`. */
  readonly key: string;
  /** For people: the path, or `host=web1, region=eu`. */
  readonly name: string;
  /** `device`, or the tags that the set has. */
  readonly labels: Readonly<Record<string, string>>;
  /** The rule's aggregates that are not null, by name. */
  readonly values: Readonly<Record<string, string>>;
  /** The end of the window, if it was evaluated after its run. */
  readonly lateWindow?: bigint;
  /** Set for a tag set of a rule that follows a default policy, because its key does not tell where its values are from. */
  readonly followedPaths?: readonly string[];
}

export interface VerdictOptions {
  /** The scheduled time of the run. */
  readonly at: bigint;
  /** The keys of the instances that fire before the run. */
  readonly firing: ReadonlySet<string>;
  /** The keys of the instances that wait for FOR. */
  readonly pending?: ReadonlySet<string>;
  /** The keys that are left out, as if they were not in the schema. */
  readonly ignored?: ReadonlySet<string>;
  readonly maxFired: number;
  /** If true, no instance begins to fire because points are missing. */
  readonly ignoresSilence: boolean;
  /** Receives the key of every instance. */
  readonly onInstance?: (key: string) => void;
}

/** The instance if WHEN still holds, or else why the run cannot tell. */
type PendingVerdict = Instance | "null" | "ignored silence";

export interface Verdicts {
  /** The number of instances. */
  readonly matched: number;
  /** The instances that begin to fire, or with FOR, to be pending. */
  readonly fired: readonly Instance[];
  /** How many more would begin to fire without `maxFired`. */
  readonly overflow: number;
  /** The pending instances whose condition has not ended, by key. */
  readonly pending: ReadonlyMap<string, PendingVerdict>;
  readonly resolved: readonly Instance[];
  /** The keys in `firing` that are no longer in the schema. */
  readonly removed: readonly string[];
}

/* In this order, AND is the minimum and OR is the maximum. */
const FALSE = 0;
const UNKNOWN = 1;
const TRUE = 2;
/** A comparison of a measurement that the instance lacks. If it were unknown, the instance could never resolve. */
const ABSENT = -1;

type Clause = "when" | "when without silence" | "until";

/** A further bit in the mask of an instance, for SILENT(*): any of its series has a point in the window. */
export const HAS_POINTS = 1 << 24;

const MAX_VALUE_LENGTH = 100;

/** Collects the verdicts of one run. It creates objects only for the instances that change or are pending. */
export class VerdictBuilder {
  /** True if a comparison was unknown because of a NaN. */
  sawNaN = false;
  readonly #rule: Rule;
  readonly #options: VerdictOptions;
  readonly #unseen: Set<string>;
  readonly #fired: Instance[] = [];
  readonly #resolved: Instance[] = [];
  readonly #pending = new Map<string, PendingVerdict>();
  readonly #trueTimeTests: ReadonlySet<TimeTest>;
  #matched = 0;
  #overflow = 0;
  /** The arguments of the current `add`. */
  #columns: readonly Column[] = [];
  #row = 0;
  #measurementMask = 0;

  constructor(rule: Rule, options: VerdictOptions) {
    this.#rule = rule;
    this.#options = options;
    this.#unseen = new Set(options.firing);
    this.#trueTimeTests = new Set(rule.timeTests.filter((test) => holdsAt(test, options.at)));
  }

  /** `measurementMask` has a bit for each of the rule's measurements that the device or tag set has. */
  add(key: string, measurementMask: number, columns: readonly Column[], row: number): void {
    const { when, until, whenMask } = this.#rule;
    if ((measurementMask & whenMask) === 0 || this.#options.ignored?.has(key) === true) return;
    this.#columns = columns;
    this.#row = row;
    this.#measurementMask = measurementMask;
    this.#matched++;
    this.#options.onInstance?.(key);
    const truth = this.#truthOf(when, "when");
    if (this.#unseen.size > 0 && this.#unseen.delete(key)) {
      const untilTruth = until === undefined ? ABSENT : this.#truthOf(until, "until");
      const ends = untilTruth === ABSENT ? truth === FALSE : truth !== TRUE && untilTruth === TRUE;
      if (ends) this.#resolved.push(this.#instance(key));
    } else if (truth !== FALSE && this.#options.pending?.has(key) === true) {
      if (truth === TRUE) this.#pending.set(key, this.#isIgnoredSilence() ? "ignored silence" : this.#instance(key));
      else if (until === undefined || this.#truthOf(until, "until") !== TRUE) this.#pending.set(key, "null");
    } else if (truth === TRUE) {
      if (this.#isIgnoredSilence()) return;
      if (this.#fired.length < this.#options.maxFired) this.#fired.push(this.#instance(key));
      else this.#overflow++;
    }
  }

  #isIgnoredSilence(): boolean {
    return this.#options.ignoresSilence && this.#truthOf(this.#rule.when, "when without silence") !== TRUE;
  }

  finish(): Verdicts {
    return {
      matched: this.#matched,
      fired: this.#fired,
      overflow: this.#overflow,
      pending: this.#pending,
      resolved: this.#resolved,
      removed: [...this.#unseen],
    };
  }

  #truthOf(condition: Condition, clause: Clause): number {
    if (condition.kind === "comparison") return this.#truthOfComparison(condition, clause);
    if (condition.kind === "time") return this.#trueTimeTests.has(condition) ? TRUE : FALSE;
    let result = ABSENT;
    for (const operand of condition.operands) {
      const truth = this.#truthOf(operand, clause);
      if (result === ABSENT) result = truth;
      else if (truth !== ABSENT) result = condition.kind === "and" ? Math.min(result, truth) : Math.max(result, truth);
    }
    return result;
  }

  #truthOfComparison(comparison: Comparison, clause: Clause): number {
    const { column, aggregates, measurementMask, isNegated } = comparison;
    const value = column === undefined ? this.#hasNoPoints(comparison) : this.#value(column);
    const lacksMeasurement = (measurementMask & ~this.#measurementMask) !== 0;
    // A tag set has a count of 0 even for a measurement that it lacks.
    if (lacksMeasurement && (value === null || (aggregates.some(isCount) && this.#hasNoPoints(comparison))))
      return clause === "until" ? ABSENT : FALSE;
    if (!comparison.namesNaN && this.#hasNaN(aggregates)) {
      this.sawNaN = true;
      return UNKNOWN;
    }
    if (value === null) return UNKNOWN;
    if (clause === "when without silence" && !lacksMeasurement && this.#hasNoPoints(comparison)) return UNKNOWN;
    return value === isNegated ? FALSE : TRUE;
  }

  #hasNoPoints({ column, aggregates }: Comparison): boolean {
    if (column === undefined) return (this.#measurementMask & HAS_POINTS) === 0;
    for (const { column: at, isCount } of aggregates)
      if (isCount ? this.#isPositive(at) : hasBit((this.#columns[at] as Column).present, this.#row)) return false;
    return true;
  }

  #hasNaN(aggregates: readonly Aggregate[]): boolean {
    for (const { column } of aggregates) {
      const { type, values, present } = this.#columns[column] as Column;
      const isReal = type === DataType.DOUBLE || type === DataType.FLOAT;
      if (isReal && Number.isNaN(values[this.#row]) && hasBit(present, this.#row)) return true;
    }
    return false;
  }

  #isPositive(column: number): boolean {
    return Number(this.#value(column)) > 0;
  }

  #value(column: number): ReturnType<typeof valueAt> {
    return valueAt(this.#columns[column] as Column, this.#row);
  }

  #instance(key: string): Instance {
    const { aggregates, statement, followedPaths } = this.#rule;
    const values: Record<string, string> = {};
    for (const { name, column } of aggregates) {
      const text = textOf(this.#columns[column] as Column, this.#row);
      if (text !== undefined) values[name] = text;
    }
    if (this.#rule.measurements.includes("*") && (this.#measurementMask & HAS_POINTS) === 0) values["count(*)"] = "0";
    const labels = labelsOfInstance(key, statement.tagKeys);
    if (statement.tagKeys === undefined) return { key, name: key, labels, values };
    const tagValues = valuesOfSet(key);
    const name = statement.tagKeys.map((tag, at) => `${tag}=${tagValues[at] ?? ""}`).join(", ") || "all devices";
    return { key, name, labels, values, ...(followedPaths.length > 0 && { followedPaths }) };
  }
}

export function labelsOfInstance(key: string, tagKeys: readonly string[] | undefined): Instance["labels"] {
  if (tagKeys === undefined) return { device: key };
  const values = valuesOfSet(key);
  const tags = tagKeys.map((tag, at) => [tag, values[at] ?? ""] as const);
  return Object.fromEntries(tags.filter(([, value]) => value !== ""));
}

export function instanceText({ key, labels }: Pick<Episode, "key" | "labels">): string {
  if (key === FAILING_INSTANCE) return "(rule failing)";
  if (key === OVERFLOW_INSTANCE) return "(overflow)";
  return deviceOfInstance({ key, labels }) ?? (pairsText(labels, "=") || "(no tags)");
}

/** Returns the paths that an instance may reveal beside those of its rule. */
export function pathsOfInstance(instance: Pick<Episode, "key" | "labels" | "followedPaths">): readonly string[] {
  const device = deviceOfInstance(instance);
  return device === undefined ? (instance.followedPaths ?? []) : [device];
}

/** Returns undefined for a tag set, and for the rule's own instances. */
function deviceOfInstance({ key, labels }: Pick<Episode, "key" | "labels">): string | undefined {
  return labels["device"] === key ? key : undefined;
}

export function pairsText(pairs: Episode["labels"], separator: string): string {
  return Object.entries(pairs)
    .map((pair) => pair.join(separator))
    .join(", ");
}

function isCount(aggregate: Aggregate): boolean {
  return aggregate.isCount;
}

function textOf(column: Column, row: number): string | undefined {
  const value = valueAt(column, row);
  if (value === null) return undefined;
  // Further digits are rounding errors.
  if (typeof value === "number") return String(Number(value.toPrecision(column.type === DataType.FLOAT ? 7 : 15)));
  const text = String(value);
  return text.length > MAX_VALUE_LENGTH ? `${text.slice(0, MAX_VALUE_LENGTH).toWellFormed()}…` : text;
}
