/* Hints for statements that combine several devices where the user probably means each one by itself. */

import { hasWildcard, PathPattern, splitPath } from "@ringtide/common";
import {
  type Call,
  callOf,
  callsIn,
  type Expression,
  expressionsOf,
  isAggregate,
  type PathText,
  type SelectStatement,
} from "@ringtide/sql";
import { outlineOf } from "../bind/clauses.ts";
import { measurementsIn, namesOf } from "../bind/names.ts";
import { isHeldAggregate, splitLastNode } from "../expressions/held.ts";
import { operandsIn } from "../expressions/operands.ts";
import { levelOfDevice } from "../operators/aggregate-columns.ts";
import { filtersDevices } from "../plan/held.ts";
import { columnNamed } from "../plan/outer-query.ts";
import { withinRange } from "../plan/range.ts";
import { patternsOfPath } from "../plan/select.ts";
import { type CheckedSelect, sampleOf } from "./hint-probes.ts";

/** Bounds the work for a generated statement, whose patterns are each compared with each series. */
const MAX_NAMES = 8;
const MAX_WILDCARD_PATTERNS = 64;

export function mayMatchSeveralDevices({ from }: SelectStatement): boolean {
  return from.length > 1 || hasWildcard(from[0]?.text ?? "");
}

/** The clause that makes a statement evaluate each device by itself. */
export function clausePerDevice({ groupByLevels }: SelectStatement): string {
  return groupByLevels === undefined ? "ALIGN BY DEVICE" : "ALIGN BY TAGS()";
}

/** Rarely needs a request, because the replicas of such a query have listed its series. */
export async function hintOnJointDevices(checked: CheckedSelect): Promise<string | undefined> {
  const { select } = checked;
  if (select.subquery !== undefined) return await hintOnJointDevices({ ...checked, select: select.subquery.select });
  if (filtersDevices(outlineOf(select))) return undefined;
  const hasLevels = select.groupByLevels !== undefined;
  // With levels, HAVING tests the aggregates of the levels, not those of the devices.
  const conditions = { WHERE: select.where, HAVING: hasLevels ? undefined : select.having };
  for (const [clause, condition] of Object.entries(conditions))
    if (await spansDevices(checked, measurementsIn(condition)))
      return `${clause} must be true for all devices at the same time. To test each device separately, ${await adviceOn(checked)}`;
  if (pairsLevels(checked))
    return `an expression of several aggregates has a column for each combination of levels. To compute it within each level, ${await adviceOn(checked)}`;
  const pairing = hasLevels ? expressionsOf(select).flatMap(callsIn).find(pairsSeries) : undefined;
  if (pairing === undefined || !(await spansDevices(checked, measurementsIn(pairing)))) return undefined;
  return `${pairing.function} also pairs the series of different devices. To pair only those of the same device, ${await adviceOn(checked)}`;
}

/** True for `sum(a) / sum(b)` if there are several levels. An operand with a longer path may name one level on purpose. */
function pairsLevels({ run, select: { items, groupByLevels: levels } }: CheckedSelect): boolean {
  const isOfEachLevel = (operand: Expression): boolean =>
    measurementsIn(operand).some(({ text }) => splitLastNode(text).parent === "");
  if (levels === undefined || !items.some(({ expression }) => operandsIn(expression).filter(isOfEachLevel).length > 1))
    return false;
  const firstLevels = new Map<string, string>();
  for (const { device, measurement } of run.listedSeries()) {
    const level = levelOfDevice(device, levels);
    if ((firstLevels.get(measurement) ?? level) !== level) return true;
    firstLevels.set(measurement, level);
  }
  return false;
}

function pairsSeries(call: Call): boolean {
  return isAggregate(call.function) && !isHeldAggregate(call) && measurementsIn(call).length > 1;
}

/** True if one of the paths stands for series of several devices. */
async function spansDevices(checked: CheckedSelect, paths: readonly PathText[]): Promise<boolean> {
  const { run, select } = checked;
  const names = namesOf(paths).filter(
    (name) => hasWildcard(name) || (mayMatchSeveralDevices(select) && !name.startsWith("root.")),
  );
  for (const name of names.slice(0, MAX_NAMES)) {
    const patterns = new Set(patternsOfPath(name, outlineOf(select), run.options));
    const open = patterns.values().filter(hasWildcard).take(MAX_WILDCARD_PATTERNS);
    const wildcards = Array.from(open, (text) => new PathPattern(text));
    // A continuous query may be created before its second device.
    if (run.options.isStored === true && wildcards.length > 0) return true;
    let first: string | undefined;
    for (const { device, path } of run.listedSeries()) {
      if (run.pacer.isDue) await run.pacer.pace();
      const nodes = splitPath(path);
      if (!patterns.has(path) && !wildcards.some((pattern) => pattern.matches(nodes))) continue;
      first ??= device;
      if (device !== first) return true;
    }
    // A replica that aggregates by level lists only the first series of each level.
    if (first !== undefined && select.groupByLevels !== undefined && !(await hasOneDevice(checked, name))) return true;
  }
  return false;
}

function hasOneDevice({ run: { options }, select, probes }: CheckedSelect, name: string): Promise<boolean> {
  const range = withinRange(undefined, { from: options.now, to: options.now });
  const counts = sampleOf(select, [callOf("count", [columnNamed(name)])], range);
  return probes.some(counts, (_, columns) => new Set(columns.map(({ key }) => splitLastNode(key).parent)).size === 1);
}

async function adviceOn({ select, probes }: CheckedSelect): Promise<string> {
  const clause = clausePerDevice(select);
  const paths = expressionsOf(select).flatMap(measurementsIn);
  if (paths.some(({ text }) => splitLastNode(text).parent !== ""))
    return `put the devices in FROM, name only measurements, and add ${clause}`;
  const text = await probes.suggestValid(select, [], clause);
  return text === undefined ? `use ${clause}` : `write: ${text}`;
}
