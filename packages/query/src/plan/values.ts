/* Plans how a query over columns, devices or the rows of inner queries gets the values of its items. */

import { calledName } from "@ringtide/sql";
import { OWN_RULES, type QueryOptions } from "../api.ts";
import { type BoundSelect, columnLevelsOf } from "../bound-select.ts";
import type { AggregateLevelsStep, AggregateStep, ComputeStep, HoldStep, Source } from "../model.ts";
import { type RowClauses, rowClauses } from "./clauses.ts";
import { alignsNestedDevices, filtersEachMatch, oneDeviceRuleOf, testsEachDevice } from "./devices.ts";
import { HeldPlanner } from "./held.ts";
import { PlannedItems, type Stages } from "./items.ts";
import { checkRowByRow, fullConditionOf } from "./range.ts";
import {
  checkByDevice,
  filtersDevicesOnCoordinator,
  type PlanContext,
  readsByDevice,
  runsOnCoordinator,
  sourceOf,
} from "./select.ts";

export interface PlannedValues {
  /** With held values, it lacks the filter, which `held` has. */
  readonly select: BoundSelect;
  readonly held: HeldPlanner | undefined;
  readonly clauses: RowClauses;
  readonly source: Source;
  readonly holdSteps: readonly HoldStep[];
  /** Set if the coordinator aggregates the rows. */
  readonly ofRows: OfRows | undefined;
  /** The expressions to compute per result row. */
  readonly compute: ComputeStep | undefined;
  readonly isAggregated: boolean;
  readonly hasTime: boolean;
}

export interface OfRows {
  readonly compute: ComputeStep;
  readonly aggregate: AggregateStep | AggregateLevelsStep;
}

export function planValues(written: BoundSelect, context: PlanContext): PlannedValues {
  checkByDevice(written);
  const held = HeldPlanner.of(written, context.options);
  const select = held?.select ?? written;
  const items = new PlannedItems(select.items);
  const clauses = rowClauses(select, items);
  const { read, ofRows, compute } = stagesOf(items, written, held, context.options);
  const ofPoints = sourceOf({ ...select, items: read }, context);
  const found = held?.completeSource(ofPoints, read) ?? ofPoints;
  // With `ofRows`, individual series are read, and the coordinator groups their aggregates by level.
  const source = ofRows === undefined ? found : { ...found, levels: undefined };
  const isAggregated = ofRows !== undefined || source.items.some(({ aggregate }) => aggregate !== undefined);
  return {
    select,
    held,
    clauses,
    source,
    holdSteps: held?.holdSteps(read, found) ?? [],
    ofRows: ofRows && {
      compute: ofRows.compute,
      aggregate: { ...aggregateStep(ofRows, select, source), oneDevice: oneDeviceRuleOf(written, source.rules) },
    },
    compute,
    isAggregated,
    hasTime: !isAggregated || source.windows !== undefined || select.groupByRows !== undefined,
  };
}

function stagesOf(
  items: PlannedItems,
  written: BoundSelect,
  held: HeldPlanner | undefined,
  options: QueryOptions,
): Stages {
  const select = held?.select ?? written;
  const { groupByRows, having } = select;
  const { rules = OWN_RULES, now } = options;
  const readsRows = readsByDevice(select) && runsOnCoordinator(select, options);
  const where = filtersDevicesOnCoordinator(select, readsRows) ? fullConditionOf(select) : undefined;
  if (where !== undefined) checkRowByRow(where);
  const filtersMatches = filtersEachMatch(select, rules);
  return items.stages({
    now,
    calledAs: (name, typed) => (rules.namesAsTyped ? typed : calledName(name, typed)),
    isReadable: () => !readsRows && !filtersMatches && groupByRows === undefined,
    where,
    testsNested: alignsNestedDevices(select, rules),
    filtersMatches,
    testsDevices: columnLevelsOf(select) === undefined && testsEachDevice(written, rules),
    hasLevels: columnLevelsOf(select) !== undefined && !rules.joinsDevices,
    having,
    decider: groupByRows?.decider,
    held,
  });
}

function aggregateStep(
  { compute, aggregates, decider, keys }: NonNullable<Stages["ofRows"]>,
  select: BoundSelect,
  { windows }: Source,
): AggregateStep | AggregateLevelsStep {
  const { groupByRows, descending } = select;
  const levels = columnLevelsOf(select);
  const { lastPoint } = select.parameters;
  const step = { kind: "aggregate", items: aggregates, decider, keys, lastPoint, descending } as const;
  if (levels === undefined) return { ...step, windows: groupByRows?.windows ?? windows };
  return { ...step, windows, levels, computed: compute.items.map(({ expression }) => expression) };
}
