import { type ColumnBatch, DataType, sliceBatch } from "@ringtide/tsfile";
import { constantText, rowsToRepeat } from "../../columns.ts";
import type { Predicate } from "../../model.ts";
import { type BlockTest, compileBlockTest } from "../../operators/block-filter.ts";
import { rowsWithValues } from "../../operators/filter.ts";
import { judgeOf } from "../../operators/judge.ts";
import { mergeMask } from "../../operators/row-mask.ts";
import { tagOperand } from "../../set-batch.ts";
import type { DeviceKind } from "../device-kinds.ts";
import type { ReplicaContext } from "../resolve.ts";
import { filteredTags } from "../selection.ts";
import { findColumns } from "../source.ts";

/** What a row of a text column takes besides its characters. */
const OFFSET_BYTES = 4;

/** The WHERE clause for the devices of one kind. */
export interface MemberFilter {
  readonly needsBlock: BlockTest;
  /** Marks the rows that pass and have a value of a selected series. `tagOf` returns the device's tags. */
  judge(batch: ColumnBatch, tagOf: (key: string) => string | undefined): Uint8Array | Promise<Uint8Array>;
}

/** Tags become constant columns after those of the series. Throws TYPE_MISMATCH if the condition does not suit the kind. */
export function memberFilter(
  { fragment, pacer }: ReplicaContext,
  predicate: Predicate,
  { series, selected }: DeviceKind,
): MemberFilter {
  const keys = filteredTags(predicate);
  const tags = new Map(
    keys.map(tagOperand).map((name, at) => [name, [{ index: series.length + at, type: DataType.TEXT, name }]]),
  );
  const findSeries = findColumns(fragment, series);
  const find = (text: string) => tags.get(text) ?? findSeries(text);
  const [judge, blockTest] = [judgeOf(predicate, find, pacer), compileBlockTest(predicate, find)];
  const needed = Array.from({ length: selected }, (_, at) => at);
  const withValues = (batch: ColumnBatch, mask: Uint8Array) => {
    // A scan returns no row without a value, so only the series of the filter can add such rows.
    if (selected < series.length) mergeMask("and", mask, rowsWithValues(batch, needed));
    return mask;
  };
  const judgeWith = (batch: ColumnBatch, values: readonly string[]) => {
    const { rows, times } = batch;
    const constants = values.map((value) => constantText(value, rows));
    return judge(values.length === 0 ? batch : { rows, times, columns: [...batch.columns, ...constants] });
  };
  const judgeInParts = async (batch: ColumnBatch, values: readonly string[], mostRows: number) => {
    const mask = new Uint8Array(batch.rows);
    for (let from = 0; from < batch.rows; from += mostRows) {
      if (pacer.isDue) await pacer.pace();
      mask.set(await judgeWith(sliceBatch(batch, from, Math.min(batch.rows, from + mostRows)), values), from);
    }
    return mask;
  };
  return {
    needsBlock: (statisticsOf) => blockTest((at) => (at < series.length ? statisticsOf(at) : undefined)),
    judge: (batch, tagOf) => {
      const values = keys.map((key) => tagOf(key) ?? "");
      const mostRows = rowsToRepeat(values.reduce((sum, { length }) => sum + OFFSET_BYTES + length, 0));
      const mask = batch.rows <= mostRows ? judgeWith(batch, values) : judgeInParts(batch, values, mostRows);
      return mask instanceof Uint8Array ? withValues(batch, mask) : mask.then((made) => withValues(batch, made));
    },
  };
}
