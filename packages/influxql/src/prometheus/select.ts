/* Translates a selector of Prometheus to one SELECT for each metric. */

import { hasCode, siteOf } from "@ringtide/common";
import { partitioned, valuesOfSet } from "@ringtide/query";
import { callOf, DEVICE_TAG, NOWHERE, PATH_TAG, type SelectStatement } from "@ringtide/sql";
import type { Literal, Pattern } from "../ast.ts";
import type { Context, Measurement } from "../context.ts";
import { unknownDefault } from "../names/databases.ts";
import { type Condition, joined } from "../select/condition.ts";
import { timeConditions } from "../select/time-range.ts";
import { item, treeOf } from "../select/trees.ts";
import { isNumeric, seriesOf, sqlCall, tag, text, typesIn } from "../select/values.ts";
import { alternativesOf } from "../syntax/patterns.ts";
import type { Parsing } from "../syntax/tokens.ts";
import type { Matcher, Selector } from "./read-request.ts";

export const METRIC_LABEL = "__name__";
const NANOS_PER_MS = 1_000_000n;

/** A matcher holds if a text equals or matches one of the alternatives, or, if it is negated, none. */
interface LabelTest {
  readonly label: string;
  readonly isNegated: boolean;
  readonly alternatives: readonly (Pattern | Literal)[];
}

/** The SELECT has the columns `value` and `stale`. Each of its sets is the path of a device, and its tag `device`. */
interface MetricQuery {
  readonly metric: string;
  readonly select: SelectStatement;
}

/** Throws for an invalid pattern. `dotMatchesAll` says whether `.` matches a line break. */
export function* testsOf({ matchers }: Selector, dotMatchesAll: boolean): Parsing<readonly LabelTest[]> {
  const tests: LabelTest[] = [];
  for (const matcher of matchers) {
    const { label, operator, value } = matcher;
    const alternatives = operator.endsWith("~")
      ? yield* alternativesOf({ text: anchored(matcher, dotMatchesAll), ...NOWHERE })
      : [{ kind: "string", value, place: NOWHERE } as const];
    tests.push({ label, isNegated: operator.startsWith("!"), alternatives });
  }
  return tests;
}

/** The flag is left out where it has no effect, so that a long list of plain values is recognized as one. */
function anchored({ value }: Matcher, dotMatchesAll: boolean): string {
  const hasDot = value.replaceAll(/\\[^Q]/gs, "").includes(".");
  return `^(?${dotMatchesAll && hasDot ? "s" : ""}:${value})$`;
}

/** Yields the queries in the order of their metrics. A database that does not exist has none. */
export async function* metricQueries(
  { fromMs, toMs }: Selector,
  tests: readonly LabelTest[],
  context: Context,
): AsyncGenerator<MetricQuery> {
  const { ofMetric = [], ofTags = [] } = Object.groupBy(tests, ({ label }) =>
    label === METRIC_LABEL ? "ofMetric" : "ofTags",
  );
  const range = { from: BigInt(fromMs) * NANOS_PER_MS, to: (BigInt(toMs) + 1n) * NANOS_PER_MS - 1n };
  const where = joined("and", timeConditions(range, context));
  const tagCondition = joined("and", ofTags.map(conditionOf));
  for (const measurement of await measurementsFor(ofMetric, context)) {
    if (!hasSamples(measurement)) continue;
    const column = (name: string, cast: "float" | "boolean") =>
      item(seriesOf(measurement, { kind: "name", name, cast, place: NOWHERE }, cast), `#${name}`);
    const select = treeOf(
      { keys: [PATH_TAG, DEVICE_TAG], descending: false },
      {
        items: [column("value", "float"), column("stale", "boolean")],
        from: measurement.devices.map(pathOf),
        ...(typeof where !== "boolean" && { where }),
        ...(typeof tagCondition !== "boolean" && { tagCondition }),
      },
    );
    if (measurement.undecided !== undefined)
      await refuseSamples({ ...select, from: measurement.undecided.map(pathOf), limit: 1 }, context);
    if (select.from.length > 0) yield { metric: measurement.name, select };
  }
}

function pathOf(pattern: string): SelectStatement["from"][number] {
  return { text: pattern, place: NOWHERE };
}

/** Throws if a query of the sites whose default retention policy is unknown has a sample. */
async function refuseSamples(select: SelectStatement, { query }: Context): Promise<void> {
  for await (const batch of (await query(select)).batches) {
    const [path = ""] = valuesOfSet(partitioned(batch).partitions[0] ?? "");
    if (batch.rows > 0) throw unknownDefault(siteOf(path)?.path ?? path);
  }
}

/** Line protocol can write other fields into the same database. */
function hasSamples(measurement: Measurement): boolean {
  return (
    typesIn(measurement, "value")?.some(isNumeric) === true ||
    typesIn(measurement, "stale")?.includes("boolean") === true
  );
}

/** A missing tag equals the empty text, as a missing label does. */
function conditionOf({ label, isNegated, alternatives }: LabelTest): Condition {
  // The keys that stand for paths begin with NUL. No tag has such a key.
  const subject = tag(label.startsWith("\0") ? "" : label);
  const matches = joined(
    "or",
    alternatives.map((one) =>
      one.kind === "pattern"
        ? sqlCall("regexp", subject, { pattern: one.source })
        : callOf("=", [subject, text(String(one.value))]),
    ),
  );
  if (!isNegated) return matches;
  return typeof matches === "boolean" ? !matches : callOf("not", [matches]);
}

/** The names are never taken from the cache: without its first stale marker, a metric would give wrong results. */
async function measurementsFor(tests: readonly LabelTest[], { names }: Context): Promise<readonly Measurement[]> {
  const [only] =
    tests.find(({ isNegated, alternatives }) => !isNegated && alternatives.length === 1)?.alternatives ?? [];
  if (only?.kind === "string" && only.value === "") return [];
  const any: Pattern = { kind: "pattern", source: "", place: NOWHERE };
  const name = only?.kind === "string" ? only.value : only?.kind === "pattern" ? only : any;
  let found = await names
    .measurements({ kind: "measurement", database: undefined, policy: undefined, name, place: NOWHERE })
    .catch((error: unknown) => {
      if (hasCode(error, "STORAGE_GROUP_NOT_FOUND")) return [];
      throw error;
    });
  for (const { isNegated, alternatives } of tests) {
    const parts = alternatives.flatMap((one) => (one.kind === "pattern" ? one.source : []));
    const listed = new Set(alternatives.flatMap((one) => (one.kind === "string" ? one.value : [])));
    const matching = await names.matching(
      { ...any, parts },
      found.map(({ name }) => name),
    );
    found = found.filter(({ name }) => (listed.has(name) || matching.has(name)) !== isNegated);
  }
  return found;
}
