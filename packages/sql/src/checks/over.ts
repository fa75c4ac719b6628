/*
 * Window functions: `sum(x) OVER (PARTITION BY …)` becomes a call of `over`. Its first input is x, and any others are keys.
 *
 * | parameter   | meaning                                                             |
 * | `aggregate` | the function, whose own parameters the call has too                 |
 * | `names`     | a JSON list of the keys that are names, as written                  |
 * | `byTime`    | present if one of these is the time                                 |
 * | `positions` | a JSON list of the positions of those that are the device or a tag  |
 */

import { nameOfNode } from "@ringtide/common";
import type { Call, Expression, ParseOptions, Place, SelectStatement } from "../ast/ast.ts";
import { callsIn, expressionsOf, isTimeName, mapExpressions } from "../ast/expressions.ts";
import { hasValueGroups, isGroupKey } from "../ast/group-keys.ts";
import { DEVICE_KEY, LEVEL_KEY } from "../ast/tag-sets.ts";
import { entryOf, type FunctionName, isAggregate } from "../catalogue/functions.ts";
import { type Operand, pathOf } from "../grammar/operand.ts";
import { quote, refuse } from "../grammar/tokens.ts";
import { callWith, inputOf } from "./calls.ts";
import { isAggregated } from "./items.ts";

/** The aggregates of one input that depend on neither the time nor the order of their rows. */
const TAKES_OVER: readonly FunctionName[] = [
  "count",
  "count_distinct",
  "sum",
  "avg",
  "min_value",
  "max_value",
  "spread",
  "median",
  "percentile",
  "stddev",
  "stddev_pop",
  "stddev_samp",
  "variance",
  "var_pop",
  "var_samp",
];

const MAX_KEYS = 16;

export const ONLY_PARTITION_BY =
  "OVER takes only PARTITION BY: for preceding rows, use moving_average(x, 1h), cumulative_sum(x) or lag(x)";

export function overCallOf(operand: Operand, keys: readonly Operand[], place: Place, options: ParseOptions): Operand {
  if (operand.kind !== "call" || !TAKES_OVER.includes(operand.call.function))
    refuse(
      place,
      "OVER follows count, sum, avg, min, max, spread, median, percentile, stddev or variance, as in sum(increase(kwh)) OVER ()",
    );
  if (keys.length > MAX_KEYS) refuse(place, `PARTITION BY takes at most ${MAX_KEYS} keys`);
  const { function: name, typed, inputs, parameters = [], shownParameters } = operand.call;
  const expression = inputs[0] as Expression;
  if (expression.kind === "series" && expression.path.text === "*")
    refuse(place, "OVER cannot take *: name a column or an aggregate, as in count(avg(x)) OVER ()");
  const names = keys
    .filter(({ kind }) => kind !== "call")
    .map((key) => pathOf(key)?.text ?? refuse(key.place, "PARTITION BY takes names or expressions, not constants"));
  const computed = keys.filter(({ kind }) => kind === "call").map((key) => inputOf(key, options));
  return callWith("over", [{ expression, type: undefined, depth: operand.depth, place }, ...computed], place, {
    typed,
    parameters: new Map([...parameters, ["aggregate", name], ["names", JSON.stringify(names)]]),
    shownParameters: shownParameters ?? [],
  });
}

export function hasOver(expression: Expression | undefined): boolean {
  return expression?.kind === "call" && (expression.function === "over" || expression.inputs.some(hasOver));
}

/** Resolves the names in each PARTITION BY, and rejects OVER where it has no meaning. */
export function withOverKeys(select: SelectStatement): SelectStatement {
  if (!expressionsOf(select).some(hasOver)) return select;
  const { subquery, ...own } = select;
  for (const expression of [select.where, select.groupByRows?.decider]) refuseOver(expression);
  const resolved = mapExpressions(own, (expression) => resolveOverKeys(expression, rowKeysOf(select)));
  return { ...resolved, ...(subquery && { subquery }) };
}

/** What distinguishes the rows of a result. */
interface RowKeys {
  /** The names of the Level, tag and Device columns. */
  readonly alignment: readonly string[];
  /** What distinguishes the rows of one device or tag set. */
  readonly within: "nothing" | "time" | "more";
  /** Returns the expression of any other key. */
  readonly columnOf?: (name: Expression & { readonly kind: "series" }) => Expression | undefined;
}

function rowKeysOf(select: SelectStatement): RowKeys {
  const { items, alignByDevice, alignByTags, groupByTags, groupBy, groupByClock, groupByRows, subquery } = select;
  const alignment = alignByDevice ? [DEVICE_KEY] : (alignByTags?.keys ?? groupByTags ?? []);
  if (!items.some(isAggregated)) {
    // A name that is no measurement, such as that of a tag, would silently put all rows into one partition.
    if (subquery === undefined) return { alignment, within: alignByTags === undefined ? "time" : "more" };
    return { alignment, within: "more", columnOf: (name) => name };
  }
  const hasTime = (groupBy ?? groupByClock ?? groupByRows) !== undefined;
  return {
    alignment,
    within: hasValueGroups(select) ? "more" : hasTime ? "time" : "nothing",
    columnOf: ({ path }) =>
      items.find(({ expression, alias }) => {
        const key = isGroupKey(expression) ? expression.inputs[0] : undefined;
        return key !== undefined && (alias === path.text || (key.kind === "series" && key.path.text === path.text));
      })?.expression,
  };
}

export function resolveOverKeys(expression: Expression, rows: RowKeys): Expression {
  if (expression.kind !== "call") return expression;
  if (isAggregate(expression.function) || entryOf(expression.function).kind === "held") {
    refuseOver(expression);
    return expression;
  }
  const call = { ...expression, inputs: expression.inputs.map((input) => resolveOverKeys(input, rows)) };
  return call.function === "over" ? resolveCall(call, rows) : call;
}

function refuseOver(expression: Expression | undefined): void {
  const place = expression && callsIn(expression).find((call) => call.function === "over")?.place;
  if (place !== undefined)
    refuse(place, "OVER is computed after WHERE, GROUP BY and aggregates: use HAVING, or select it in a subquery");
}

/** Only tags are case-sensitive. */
function positionOf(name: string, keys: readonly string[]): number {
  const builtIn = [DEVICE_KEY, LEVEL_KEY].find((key) => key.toLowerCase() === name.toLowerCase());
  return keys.indexOf(keys.includes(name) ? name : (builtIn ?? name));
}

function resolveCall(call: Call, { alignment, within, columnOf }: RowKeys): Call {
  const place = call.place as Place;
  const parameters = new Map(call.parameters);
  const inputs = [...call.inputs];
  const positions: number[] = [];
  const names: string[] = [];
  for (const text of JSON.parse(parameters.get("names") as string) as string[]) {
    const name = { kind: "series", path: { text, place } } as const;
    const position = positionOf(nameOfNode(text), alignment);
    if (position >= 0) positions.push(position);
    else if (isTimeName(name)) parameters.set("byTime", "true");
    else {
      inputs.push(
        columnOf?.(name) ??
          refuse(
            place,
            `${quote(text)} in PARTITION BY must be time, or a key of GROUP BY or ALIGN BY. For the devices of each site, write GROUP BY TAGS(site), device`,
          ),
      );
      continue;
    }
    names.push(text);
  }
  const hasOneRow = within === "nothing" || (within === "time" && parameters.has("byTime"));
  if (hasOneRow && alignment.length === 0)
    refuse(place, "OVER combines rows, but each device is a column here: use ALIGN BY DEVICE or ALIGN BY TAGS");
  parameters.set("names", JSON.stringify(names)).set("positions", JSON.stringify(positions));
  return { ...call, inputs, parameters };
}
