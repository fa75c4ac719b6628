import { RingtideError } from "@ringtide/common";
import {
  type AggregateName,
  type Comparison,
  callOf,
  type Expression,
  NOWHERE,
  PLAIN_SELECT,
  type SelectItem,
  type SelectStatement,
} from "@ringtide/sql";

/** Builds SELECT statements for the calls that name series without SQL. Paths are in Ringtide's spelling. */

function seriesOf(path: string): Expression {
  return { kind: "series", path: { text: path, place: NOWHERE } };
}

export function timeLimit(comparison: Comparison, value: bigint): Expression {
  return callOf(comparison, [{ kind: "time" }, { kind: "constant", value: { kind: "ticks", value } }]);
}

export function seriesItem(path: string): SelectItem {
  return { expression: seriesOf(path), alias: undefined };
}

const OF_ALL_VALUES = ["count", "avg", "sum", "first_value", "last_value"] as const;
const EXTREMES = ["max_time", "min_time", "max_value", "min_value"] as const;

/** The aggregates, indexed by their number in the protocol. */
const AGGREGATES: readonly AggregateName[] = [...OF_ALL_VALUES, ...EXTREMES];

/** In the order in which IoTDB lists them to its clients. */
export const LISTED_AGGREGATES: readonly AggregateName[] = [...EXTREMES, ...OF_ALL_VALUES];

export function aggregateItem(path: string, number: number): SelectItem {
  const name = AGGREGATES[number];
  if (name === undefined)
    throw new RingtideError("UNSUPPORTED", `aggregate ${number} is not supported: use one of ${AGGREGATES.join(", ")}`);
  return { expression: callOf(name, [seriesOf(path)]), alias: undefined };
}

/** Builds a SELECT of full paths over the time range [from, to). */
export function selectOf(
  items: readonly SelectItem[],
  { from, to }: { readonly from?: bigint | undefined; readonly to?: bigint | undefined },
): SelectStatement {
  const limits: Expression[] = [];
  if (from !== undefined) limits.push(timeLimit(">=", from));
  if (to !== undefined) limits.push(timeLimit("<", to));
  return {
    ...PLAIN_SELECT,
    items,
    from: [{ text: "root", place: NOWHERE }],
    where: limits.length < 2 ? limits[0] : callOf("and", limits),
  };
}

export function windowsOf(from: bigint, to: bigint, interval: bigint, step = interval): SelectStatement["groupBy"] {
  if (interval <= 0n || step <= 0n || to <= from)
    throw new RingtideError("SQL_SEMANTIC", "the range, interval and step of windows must be greater than zero");
  return {
    start: { kind: "ticks", value: from },
    end: { kind: "ticks", value: to },
    bounds: "[)",
    interval: { months: 0, ticks: interval },
    step: { months: 0, ticks: step },
  };
}
