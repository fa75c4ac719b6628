/* Gives the session package, which schedules continuous queries, the windows and the statements of those in InfluxQL. */

import type { ClusterApi } from "@ringtide/cluster";
import { ANY_SITE, assert, type Clock, Pacer, RingtideError } from "@ringtide/common";
import { later } from "@ringtide/query";
import type { TranslatedQuery, TranslatedRun, Translator } from "@ringtide/session";
import type { SelectIntoStatement } from "@ringtide/sql";
import {
  type Call,
  type Expression,
  type MeasurementSource,
  type Select,
  type SelectInto,
  type StatementOf,
  subexpressionsOf,
  type Target,
} from "../ast.ts";
import type { Context } from "../context.ts";
import { defaultsOf } from "../names/databases.ts";
import { NamesCache } from "../names/index.ts";
import { isTransformation } from "../select/calls.ts";
import { nanosPerTick } from "../select/constants.ts";
import { intervalOf } from "../select/dimensions.ts";
import { isTime } from "../select/time-range.ts";
import { parseQuery } from "../syntax/parse.ts";
import { existingDatabase, intoStatements, pathOf } from "./translate.ts";

/** InfluxDB accepts a query without windows, and never runs it. Here it stalls, so that `doctor` reports it. */
const PLACEHOLDER_INTERVAL = { length: 3_600_000_000_000n, offset: 0n };

export function influxqlTranslator(cluster: ClusterApi, clock: Clock): Translator {
  const { precision } = cluster.record;
  const tick = nanosPerTick({ precision });

  async function* statementsOf(
    body: SelectInto,
    { start, end, now, user, query }: TranslatedRun,
  ): AsyncGenerator<SelectIntoStatement> {
    // Each run has its own cache, so that it sees the current fields.
    const names = new NamesCache(clock).namesFor({ database: "", policy: "", query, user, accessChanges: () => 0 });
    const context = { database: "", policy: "", precision, now, names, query, pacer: new Pacer(clock) };
    yield* intoStatements(overRange(body, start, end, context), context, cluster.metaState.policies);
  }

  function ownPath({ database = "", policy, name }: MeasurementSource | Target): string {
    return pathOf({ database, policy: policy || cluster.metaState.policies.defaultOf(database) }, name);
  }

  /** Returns the policies that a source stands for at any site. */
  function sitePolicies({ database = "", policy }: MeasurementSource): readonly string[] {
    if (policy) return [policy];
    const { known, undecided } = defaultsOf(existingDatabase(database, cluster.metaState.databases));
    return [...new Set([...known, ...undecided].map((one) => one.policy))];
  }

  return (text): TranslatedQuery => {
    const { resampleEvery, resampleFor, body } = parseStored(text);
    const { zone = "UTC" } = body.select;
    const { length, offset } = intervalOf(body.select, { now: 0n, precision, zone }) ?? PLACEHOLDER_INTERVAL;
    const every = resampleEvery || length;
    const sources = measurementsIn(body.select);
    const selects = selectsIn(body.select);
    const calls = selects.flatMap(({ fields }) => fields.flatMap(({ expression }) => callsIn(expression)));
    const windowsBefore = calls.reduce((sum, call) => sum + windowsBeforeOf(call), 0n);
    const joinsSeries = selects.some(({ seriesLimit, seriesOffset }) => seriesLimit + seriesOffset > 0);
    const { fill, limit, offset: skippedRows, where } = body.select;
    const isCut = limit + skippedRows > 0 || calls.some(({ name }) => name === "integral");
    const isFilled = fill !== "null" && fill !== "none";
    return {
      dependsOnRun: selects.length > 1 || windowsBefore > 0n || isCut || isFilled || joinsSeries,
      lookBackTicks: (windowsBefore * length) / tick,
      joinsSeries,
      hasCondition: where !== undefined || selects.length > 1,
      windows: { interval: { months: 0, ticks: length / tick }, offset: offset / tick, zone },
      every: later(every / tick, 1n),
      span: later(resampleFor, later(every, length)) / tick,
      sources: () => sources.map(ownPath),
      siteSources: () =>
        sources
          .filter(({ database = "" }) => cluster.metaState.databases.hasSites(database))
          .flatMap((source) => sitePolicies(source).map((policy) => ownPath({ ...source, policy })))
          .map((path) => ANY_SITE + path.slice("root".length)),
      targets: [ownPath(body.target)],
      statementsOf: (run) => statementsOf(body, run),
    };
  };
}

/** A stored text is short enough to be parsed without a pause. */
function parseStored(text: string): StatementOf<"createContinuousQuery"> {
  const parsing = parseQuery(text);
  let step = parsing.next();
  while (step.done !== true) step = parsing.next();
  const [statement] = step.value;
  assert(statement?.kind === "createContinuousQuery", "the text of a continuous query is a CREATE statement");
  return statement;
}

export function measurementsIn({ sources }: Select): readonly MeasurementSource[] {
  return sources.flatMap((source) => (source.kind === "select" ? measurementsIn(source) : source));
}

function selectsIn(select: Select): readonly Select[] {
  return [select, ...select.sources.flatMap((source) => (source.kind === "select" ? selectsIn(source) : []))];
}

function callsIn(expression: Expression): readonly Call[] {
  return subexpressionsOf(expression).filter((one) => one.kind === "call");
}

/** The query is not checked yet, so a call may have any arguments. */
function windowsBeforeOf(call: Call): bigint {
  const [, argument] = call.inputs;
  if (call.name === "moving_average" && argument?.kind === "integer") return later(argument.value, 1n);
  return isTransformation(call) ? 1n : 0n;
}

/** Replaces the outermost SELECT's conditions on time with the ticks [start, end). */
export function overRange(body: SelectInto, start: bigint, end: bigint, context: Context): SelectInto {
  const { select, place } = body;
  if (intervalOf(select, context) === undefined)
    throw new RingtideError("SQL_SEMANTIC", "continuous queries must be aggregate queries with GROUP BY time(...)");
  const bound = (operator: ">=" | "<", ticks: bigint): Expression => ({
    kind: "binary",
    operator,
    left: { kind: "name", name: "time", place },
    right: { kind: "duration", value: ticks * nanosPerTick(context), place },
    place,
  });
  const and = (left: Expression, right: Expression): Expression => ({
    kind: "binary",
    operator: "and",
    left,
    right,
    place,
  });
  const range = and(bound(">=", start), bound("<", end));
  return { ...body, select: { ...select, where: select.where ? and(withoutTime(select.where), range) : range } };
}

function withoutTime(condition: Expression): Expression {
  if (condition.kind !== "binary") return condition;
  const { left, right, place } = condition;
  if (isTime(left) || isTime(right)) return { kind: "boolean", value: true, place };
  return { ...condition, left: withoutTime(left), right: withoutTime(right) };
}
