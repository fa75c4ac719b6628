import { entryOf, resultTypeOf } from "@ringtide/sql";
import {
  type Column,
  columnAt,
  isPresent,
  seriesTypeNamed,
  timeAt,
  typeName,
  type Value,
  valueAt,
} from "@ringtide/tsfile";
import { aggregateOf, foldingOf, type Gathered, madeFrom, returnPoints } from "../../functions/aggregates.ts";
import {
  type CollectedCall,
  type Collector,
  collectorOf,
  isCollected,
  type RunOfRows,
} from "../../functions/collectors.ts";
import type { Fold } from "../../functions/folds.ts";
import { Gatherer, KeptPoints } from "../../functions/gatherer.ts";
import { isRankedByRows } from "../../functions/text-extremes.ts";
import type { AggregateOfComputed, RowColumn } from "../../model.ts";
import { collectedColumns, inputOf } from "../../operators/collected-columns.ts";
import type { WindowGrid } from "../../operators/window-grid.ts";
import { WINDOW_BYTES } from "../../operators/windows.ts";
import type { SetRows } from "../../set-batch.ts";
import type { SetRun } from "./each-set.ts";
import { reduceWindows, type WindowReducer } from "./reduce-windows.ts";

/** Aggregates the ascending rows of each set, for what replicas cannot fold. Only windows with rows get a row. */
export function aggregateSets(
  { columns: read, batches }: SetRows,
  items: readonly AggregateOfComputed[],
  grid: WindowGrid,
  hasWindows: boolean,
  run: SetRun,
): SetRows {
  const inputs = [...read, ...collectedColumns(items, read)];
  const aggregates = items.flatMap((one, item) =>
    inputs.flatMap((input, at) => {
      if (input.item !== inputOf(one, item)) return [];
      const call = input.collected ?? { name: one.name, inputs: [at], parameters: one.parameters };
      const operands = call.inputs.map((place) => read[place] as RowColumn);
      return [{ call, column: columnOf(one, item, input, operands), isString: isRankedByRows(input.type) }];
    }),
  );
  const columns = aggregates.map(({ column }) => column);
  const keepsTexts = returnPoints(items);
  const links = hasWindows && items.some(({ name }) => name === "integral") && grid.isAdjacent;
  const begin = (window: number, previous: Aggregates | undefined): Aggregates => {
    const memory = new KeptPoints(run.budget, keepsTexts);
    const collectors = aggregates.map(({ call, isString }) => collectorFor(call, memory, isString));
    memory.reserve(collectors.length * WINDOW_BYTES);
    if (links) {
      const span = { first: grid.first(window), last: grid.last(window) };
      for (const [at, collector] of collectors.entries()) collector.link?.(span, previous?.collectors[at]);
    }
    return {
      collectors,
      add: (batch, from, to) => {
        for (const [at, { call }] of aggregates.entries())
          collectors[at]?.add(
            call.inputs.map((place) => columnAt(batch, place)),
            { times: batch.times, from, to },
          );
      },
      end: () => {
        const values = collectors.map((collector) => collector.value());
        memory.release();
        return [{ time: grid.label(window), values }];
      },
    };
  };
  const types = columns.map(({ type }) => type);
  return { columns, batches: reduceWindows(batches, { grid, types, begin, waitsForSet: links }, run) };
}

interface Aggregates extends WindowReducer {
  readonly collectors: readonly Collector[];
}

/** Throws SQL_SEMANTIC if the aggregate does not take the types of its operands. */
function columnOf(
  { name, called, parameters }: AggregateOfComputed,
  item: number,
  input: RowColumn,
  operands: readonly RowColumn[],
): RowColumn {
  const { takes, result } = entryOf(name);
  const typed = operands.slice(0, takes.length).map(({ type, key }) => ({ type: typeName(type), name: key }));
  const { key, prefix = 0, operands: series = [] } = input;
  const isMissing = result === "input" && operands.some((one) => one.isMissing === true);
  const type = seriesTypeNamed(resultTypeOf(name, typed, parameters));
  return { name: `${called}(${key})`, type, aggregate: name, item, key, prefix, operands: series, isMissing };
}

function collectorFor(call: CollectedCall, memory: KeptPoints, isString: boolean): Collector {
  const { name } = call;
  if (isCollected(name)) return collectorOf(call, memory);
  if (name === "first_value" || name === "last_value") return new OutermostValue(name);
  const gatherer = new Gatherer(memory, madeFrom([call], isString));
  let gathered: Gathered | undefined;
  return {
    add: ([column], rows) => {
      gathered = gatherer.withRows(gathered, column as Column, rows);
    },
    value: () => gathered && aggregateOf(name).value(gathered),
  };
}

/** Chooses among the values of one time as the replicas do, so that it does not matter where the aggregate runs. */
class OutermostValue implements Collector {
  readonly #step: 1 | -1;
  readonly #fold: Fold;

  constructor(name: "first_value" | "last_value") {
    this.#step = name === "first_value" ? 1 : -1;
    this.#fold = foldingOf(name).fold(1);
  }

  add([input]: readonly Column[], { times, from, to }: RunOfRows): void {
    const column = input as Column;
    let offset: number | undefined;
    for (let row = this.#step === 1 ? from : to - 1; row >= from && row < to; row += this.#step) {
      if (offset !== undefined && times.offsets[row] !== offset) return;
      if (!isPresent(column, row)) continue;
      offset = times.offsets[row];
      this.#fold.add(0, valueAt(column, row), timeAt(times, row));
    }
  }

  value(): Value | undefined {
    return this.#fold.values[0];
  }
}
