/*
 * `last_value` sees only the state at the time of a run. This file finds the states that began and ended between two
 * runs. Their instances fire in the next run, and resolve in the one after it.
 */
import { isDuring } from "@ringtide/cluster";
import { ticksOf } from "@ringtide/common";
import { earlier, later } from "@ringtide/query";
import { aggregatesLocf, type Call, callOf, callsIn, type Expression, OF_ROWS, seriesIn } from "@ringtide/sql";
import { valueAt } from "@ringtide/tsfile";
import type { SessionServiceOptions } from "../options.ts";
import {
  type Comparison,
  type Condition,
  holdsAt,
  mapAggregates,
  pathOf,
  type Rule,
  seriesNamed,
  timeRange,
} from "./definition.ts";
import { type EvaluationParts, evaluate, forEachRow, openByInstance, withRuleQuery } from "./evaluate.ts";
import type { Verdicts } from "./instances.ts";
import { endOfLateWork, HISTORY_MS, type LateChanges, type LateRun } from "./late-windows.ts";
import { rowTestWithoutNaN } from "./nan-readings.ts";
import { inLateWindow } from "./past-episodes.ts";

const MAX_CANDIDATES = 1000;
const ORDERINGS: readonly string[] = ["<", "<=", ">", ">="];

/** A condition on single rows, or a constant. Undefined if a part of the condition is about a whole window. */
type RowTest = Expression | boolean | undefined;

export class BriefStates {
  readonly #options: SessionServiceOptions;
  readonly #parts: EvaluationParts;
  readonly #rule: Rule;
  /** Earlier points are older than the rule. */
  readonly #created: bigint;
  /** The earliest point that no committed run has examined, other than the recent ones. */
  #backlogFrom: bigint | undefined;
  /** The same after the current run. */
  #remainingFrom: bigint | undefined;

  constructor(options: SessionServiceOptions, parts: EvaluationParts, rule: Rule, created: bigint) {
    this.#options = options;
    this.#parts = parts;
    this.#rule = rule;
    this.#created = created;
  }

  /** Makes the next run examine the points from this time on. */
  examineFrom(time: bigint): void {
    this.#backlogFrom = earlier(time, this.#backlogFrom ?? time);
  }

  committed(): void {
    this.#backlogFrom = this.#remainingFrom;
  }

  /** Adds the instances that fire to `changes`. `current` has the verdicts of the regular run. */
  async evaluate(run: LateRun, current: Verdicts, changes: LateChanges): Promise<void> {
    const { statement } = this.#rule;
    this.#remainingFrom = this.#backlogFrom;
    const test = (statement.forTicks ?? 0n) > 0n ? undefined : this.#stateTest(this.#rule.when, run.at);
    if (typeof test !== "object") return;
    const stopAtMs = endOfLateWork(this.#options, this.#rule);
    const firedNow = new Set([...current.fired.map(({ key }) => key), ...changes.fired.keys()]);
    const candidates = await this.#findCandidates(
      run,
      test,
      run.at,
      (key) => !run.firing.has(key) && !firedNow.has(key),
    );
    const byTime = Map.groupBy(candidates.keys(), (key) => candidates.get(key) as bigint);
    for (const [at, keys] of [...byTime].sort(([a], [b]) => Number(a - b))) {
      this.#remainingFrom = at;
      if (this.#options.clock.monotonicMs() > stopAtMs) return;
      const rule = statement.tagKeys === undefined ? this.#rule.with({ paths: keys.map(pathOf) }) : this.#rule;
      const { fired } = await evaluate(this.#parts, rule, {
        ...run,
        at,
        maxFired: MAX_CANDIDATES,
        ignoresSilence: true,
      });
      for (const instance of fired.filter(({ key }) => candidates.get(key) === at))
        changes.fired.set(instance.key, inLateWindow(instance, at, this.#options.precision));
    }
    this.#remainingFrom = undefined;
  }

  /** Returns for each wanted instance a time up to `upTo` and outside the ended pauses at which its state may hold. */
  async #findCandidates(
    run: LateRun,
    test: Expression,
    upTo: bigint,
    isWanted: (key: string) => boolean,
  ): Promise<ReadonlyMap<string, bigint>> {
    const candidates = new Map<string, bigint>();
    const keysByPause = new Map<string, Set<string>>();
    for (const [key, time] of await this.#lastPassingRows(run, test, upTo, isWanted)) {
      const pauseAt = (at: bigint) => run.past.endedPauses(key).find((one) => isDuring(one, String(at)));
      const from = pauseAt(time)?.from;
      if (from !== undefined) keysByPause.set(from, (keysByPause.get(from) ?? new Set<string>()).add(key));
      // The state may outlast the pause.
      let at = time;
      for (let pause = pauseAt(at); pause !== undefined; pause = pauseAt(at)) at = BigInt(pause.until);
      if (at <= upTo) candidates.set(key, at);
    }
    for (const [from, keys] of keysByPause)
      for (const [key, at] of await this.#findCandidates(run, test, BigInt(from) - 1n, (one) => keys.has(one)))
        candidates.set(key, at);
    return candidates;
  }

  /** Returns for each wanted instance the time of its last row that passes the test, unless an episode covers it. */
  async #lastPassingRows(
    run: LateRun,
    test: Expression,
    upTo: bigint,
    isWanted: (key: string) => boolean,
  ): Promise<ReadonlyMap<string, bigint>> {
    const rule = this.#rule;
    const { everyTicks, overTicks } = rule.statement;
    // Without `locf`, the next run could not resolve an instance whose points have left its window.
    const isHeld = rule.aggregates.every(({ expression }) => aggregatesLocf(expression));
    const maxAge = isHeld ? ticksOf(HISTORY_MS, this.#options.precision) : overTicks - everyTicks;
    const after = later(later(this.#created, run.at - maxAge), (this.#backlogFrom ?? run.at - everyTicks) - 1n);
    const names = new Set(seriesIn(test).flatMap(({ text, isReference }) => (isReference ? [] : text)));
    const columns = Array.from(names, (name) => callOf("max_time", [seriesNamed(name)]));
    if (columns.length === 0 || upTo <= after) return new Map();
    return await withRuleQuery(this.#parts, rule, run, async (query) => {
      const search = async (where: Expression): Promise<ReadonlyMap<string, bigint>> => {
        const found = new Map<string, bigint>();
        const select = { ...rule.selectAt(run.at, columns), where: callOf("and", [timeRange(after, upTo), where]) };
        await forEachRow(await openByInstance(query, select), (key, times, row) => {
          let time = after;
          for (const column of times) time = later(time, (valueAt(column, row) as bigint | null) ?? after);
          if (time === after || found.size === MAX_CANDIDATES || !isWanted(key)) return;
          if (time > run.past.resolvedAt(key)) found.set(key, time);
        });
        return found;
      };
      const plain = await search(test);
      const numeric = plain.size === 0 ? undefined : await rowTestWithoutNaN(query, rule, test, { after, upTo });
      // The second search skips the series that are no numbers.
      return numeric === undefined ? plain : new Map([...plain, ...(await search(numeric))]);
    });
  }

  /** Returns the test for the alternatives of a condition that are about states. */
  #stateTest(condition: Condition, at: bigint): RowTest {
    if (condition.kind !== "or") return this.#hasState(condition) ? this.#rowTest(condition, at) : undefined;
    return combined(
      "or",
      condition.operands.map((operand) => this.#stateTest(operand, at) ?? false),
    );
  }

  /** A limit on `last_value` is meant to ignore spikes, unless `locf` says that the value is sent on change. */
  #hasState(condition: Condition): boolean {
    if (condition.kind === "time") return false;
    if (condition.kind !== "comparison") return condition.operands.some((operand) => this.#hasState(operand));
    const test = this.#testOf(condition);
    if (test === undefined) return false;
    const hasLimit = callsIn(test).some((call) => ORDERINGS.includes(call.function));
    const isHeld = callsIn(test).some(({ function: name, inputs }) => name === "locf" && !inputs.every(isReference));
    return isHeld || !hasLimit;
  }

  #rowTest(condition: Condition, at: bigint): RowTest {
    if (condition.kind === "time") return holdsAt(condition, at);
    if (condition.kind !== "comparison") {
      const operands = condition.operands.map((operand) => this.#rowTest(operand, at));
      return combined(condition.kind, operands);
    }
    const test = this.#testOf(condition);
    if (test === undefined) return undefined;
    const isAlone = this.#rule.measurements.length === 1;
    const ofRows = mapAggregates(test, ({ inputs: [input] }) => atEachRow(input as Expression, isAlone));
    return condition.isNegated ? callOf("not", [ofRows]) : ofRows;
  }

  /** Returns the expression of a comparison, if it reads only last values. */
  #testOf({ column, aggregates }: Comparison): Expression | undefined {
    const test = column === undefined ? undefined : this.#rule.columns[column];
    if (test === undefined || callsIn(test).some((call) => call.function === "over")) return undefined;
    const isOfRows = aggregates.every(
      ({ expression }) => expression.function === "last_value" && callsIn(expression).slice(1).every(readsOneRow),
    );
    return isOfRows ? test : undefined;
  }
}

function readsOneRow({ function: name }: Call): boolean {
  return name === "locf" || OF_ROWS.includes(name);
}

function isReference(expression: Expression): boolean {
  return seriesIn(expression).every((path) => path.isReference === true);
}

/** A series must hold at the rows of the others. If it `isAlone`, it has a point in every row. */
function atEachRow(expression: Expression, isAlone: boolean): Expression {
  if (expression.kind === "series")
    return isAlone && !isReference(expression) ? expression : callOf("locf", [expression]);
  if (expression.kind !== "call") return expression;
  if (expression.function === "locf")
    return isAlone && !isReference(expression) ? (expression.inputs[0] as Expression) : expression;
  return { ...expression, inputs: expression.inputs.map((input) => atEachRow(input, isAlone)) };
}

function combined(operator: "and" | "or", operands: readonly RowTest[]): RowTest {
  const decisive = operator === "or";
  if (operands.includes(undefined)) return undefined;
  if (operands.includes(decisive)) return decisive;
  const tests = operands.filter((operand) => typeof operand === "object");
  return tests.length > 1 ? callOf(operator, tests) : (tests[0] ?? !decisive);
}
