import { RingtideError } from "@ringtide/common";
import { type Call, callOf, type Expression as Sql } from "@ringtide/sql";
import { type Expression, type Show, subexpressionsOf } from "../ast.ts";
import type { Context } from "../context.ts";
import { tagConditionOf } from "../select/condition.ts";
import { invalid, unsupported } from "../select/errors.ts";
import { text } from "../select/values.ts";

/** InfluxDB's names for the parts of its index. */
const SYSTEM_NAME = /^_(?:series|seriesKey|tagKey|tagKeys|fieldKeys)$/;
/** Each comparison in SHOW MEASUREMENTS may take two queries. */
const MAX_QUERIES = 100;

/** Converts WHERE to the condition that each listed series must satisfy, or to its outcome if that is constant. */
export function showCondition(where: Expression | undefined, context: Context): Sql | boolean {
  const onTags = where && withoutFields(where);
  if (onTags !== undefined) refuseFieldTests(onTags);
  return tagConditionOf(onTags, context);
}

export function showWarnings({ where }: Show): readonly string[] {
  return where !== undefined && hasField(where)
    ? ["SHOW reads no points, so the conditions on fields were ignored"]
    : [];
}

/** Grafana's editor lists tag values with all conditions of its panel. As in InfluxDB, those on fields count as true. */
function withoutFields(where: Expression): Expression {
  if (where.kind === "binary" && (where.operator === "and" || where.operator === "or"))
    return { ...where, left: withoutFields(where.left), right: withoutFields(where.right) };
  return hasField(where) ? { kind: "boolean", value: true, place: where.place } : where;
}

function hasField(tree: Expression): boolean {
  return subexpressionsOf(tree).some((one) => one.kind === "name" && (one.cast ?? "tag") !== "tag");
}

/** SHOW reads no values. Such a comparison would be false, and the result empty without an explanation. */
function refuseFieldTests(where: Expression): void {
  if (where.kind !== "binary") return;
  const { operator, left, right } = where;
  if (operator === "and" || operator === "or") for (const side of [left, right]) refuseFieldTests(side);
  if (left.kind !== "name" || left.name.toLowerCase() === "time" || operator === "and" || operator === "or") return;
  if (SYSTEM_NAME.test(left.name))
    unsupported(left, `${left.name} is not supported: choose measurements with FROM or WITH MEASUREMENT`);
  if (!["=", "!=", "=~", "!~"].includes(operator))
    invalid(where, `invalid tag comparison operator ${operator}: WHERE in SHOW takes =, !=, =~ and !~`);
  if (right.kind !== "string" && right.kind !== "pattern" && right.kind !== "name")
    invalid(right, `right side of '${operator}' must be a tag value string: put it in single quotes`);
}

/**
 * Returns the measurements that satisfy the WHERE of SHOW MEASUREMENTS. InfluxDB judges each comparison for the whole
 * measurement, which must have the tag: `=` needs some series with the value, and `!=` none. `having` returns the
 * measurements in which some series satisfies a condition.
 */
export function measurementsWhere(
  condition: Sql,
  having: (condition: Sql) => Promise<ReadonlySet<string>>,
): Promise<ReadonlySet<string>> {
  let queries = 0;
  const ask = (asked: Sql) => {
    if (++queries <= MAX_QUERIES) return having(asked);
    throw new RingtideError("QUERY_TOO_LARGE", "SHOW MEASUREMENTS has too many comparisons: use a pattern instead");
  };
  const satisfying = async (call: Call): Promise<ReadonlySet<string>> => {
    if (call.function !== "and" && call.function !== "or") {
      const test = withoutNegation(call);
      const hasTag = callOf("!=", [test.inputs[0] as Sql, text("")]);
      const matching = await ask(callOf("and", [test, hasTag]));
      return test === call ? matching : (await ask(hasTag)).difference(matching);
    }
    let names: ReadonlySet<string> | undefined;
    for (const part of call.inputs) {
      const own = await satisfying(part as Call);
      names = (call.function === "or" ? names?.union(own) : names?.intersection(own)) ?? own;
    }
    return names ?? new Set();
  };
  return satisfying(condition as Call);
}

function withoutNegation(test: Call): Call {
  if (test.function === "not") return test.inputs[0] as Call;
  if (test.function === "!=") return callOf("=", test.inputs);
  return test.function === "not in" ? callOf("in", test.inputs) : test;
}
