import type { Written } from "@ringtide/cluster";
import { type Clock, type RequestId, yieldTurn } from "@ringtide/common";
import type { DeviceBlock } from "@ringtide/engine";
import {
  type Column,
  castColumn,
  convertExactly,
  DataType,
  type EncoderVersion,
  encodeBlock,
  isNumericType,
  layoutOf,
  type RowBatch,
  RowBuilder,
  seriesTypeOf,
  tabletBatches,
  typeName,
  valueAt,
} from "@ringtide/tsfile";
import { type RefusedSeries, writePartially } from "./partial-writes.ts";

/** Rows whose values already have their types. */
export type Encoded = {
  /** True if the sender has declared no types, so that a fraction may widen a new INT64 series later. */
  readonly isInferred?: boolean;
} & (
  | { readonly kind: "blocks"; readonly blocks: readonly DeviceBlock[] }
  | { readonly kind: "batch"; readonly batch: RowBatch; readonly hasWaited?: boolean }
);

interface ColumnWriteOptions {
  readonly clock: Clock;
  readonly encoderVersion: EncoderVersion;
  readonly castsNumbers: boolean;
  /** A column is rejected if the cast would round one of its integers. */
  readonly isExact?: boolean;
  readonly write: (what: Encoded, request: RequestId) => Promise<Written>;
  readonly nextRequest: () => RequestId;
}

export interface DeviceRows {
  readonly device: string;
  readonly measurements: readonly string[];
  readonly times: BigInt64Array;
  readonly columns: readonly Column[];
  readonly meanings?: DeviceBlock["meanings"];
}

/** Rows, with the indexes of the request's parts that they come from. */
export interface SentRows extends DeviceRows {
  readonly parts: readonly number[];
}

/** A series that rejected its values, and the parts of the request that contained them. */
interface RefusedValues extends RefusedSeries {
  readonly parts: ReadonlySet<number>;
}

export interface ColumnsWritten {
  /** The result of the write, or undefined if no column was left to write. */
  readonly result: Written | undefined;
  readonly refused: readonly RefusedValues[];
}

/**
 * Writes rows as blocks or as a row batch. Columns that their series reject are omitted and listed in the result. With
 * `castsNumbers`, numbers are widened to the type of their series.
 */
export async function writeColumns(
  rows: readonly SentRows[],
  { clock, encoderVersion, castsNumbers, isExact = false, write, nextRequest }: ColumnWriteOptions,
): Promise<ColumnsWritten> {
  const cast: Cast = castsNumbers ? (isExact ? castExactly : castColumn) : () => undefined;
  const refused: RefusedValues[] = [];
  const without = (all: readonly SentRows[], series: readonly RefusedSeries[]) => {
    const rejectedColumns = new RejectedColumns(series, cast);
    const left = all.flatMap((one) => rejectedColumns.takeFrom(one));
    if (!rejectedColumns.wereFound) return all;
    for (const one of rejectedColumns.refused) refused.push(one);
    return left.length === 0 ? undefined : left;
  };
  const { result } = await writePartially(
    rows,
    without,
    async (part, request) => write(asBatch(part) ?? (await encode(part, clock, encoderVersion)), request),
    nextRequest,
  );
  return { result, refused };
}

type Cast = typeof castColumn;

function castExactly(column: Column, want: string | undefined): Column | undefined {
  const cast = castColumn(column, want);
  if (cast === undefined || !isNumericType(cast.type)) return cast;
  return convertExactly(column, cast.type).unfit === undefined ? cast : undefined;
}

/** The columns that one attempt of a write rejected. */
class RejectedColumns {
  readonly #byPath: ReadonlyMap<string, readonly (RefusedSeries & { readonly parts: Set<number> })[]>;
  readonly #cast: Cast;
  wereFound = false;

  constructor(series: readonly RefusedSeries[], cast: Cast) {
    const found = series.map((one) => ({ ...one, parts: new Set<number>() }));
    this.#byPath = Map.groupBy(found, ({ path }) => path);
    this.#cast = cast;
  }

  get refused(): readonly RefusedValues[] {
    return Array.from(this.#byPath.values()).flatMap((series) => series.filter(({ parts }) => parts.size > 0));
  }

  /** Casts or removes the rejected columns. Other rows may have the same series with the correct type. */
  takeFrom(rows: SentRows): readonly SentRows[] {
    const { device, measurements, columns, parts } = rows;
    let isSame = true;
    const kept = columns.map((column, i) => {
      const have = typeName(column.type);
      const series = this.#byPath.get(`${device}.${measurements[i]}`)?.find((one) => (one.have ?? have) === have);
      if (series === undefined) return column;
      isSame = false;
      this.wereFound = true;
      // A cast would round the integers that a widened series has refused.
      const isTooLarge = series.code === "VALUE_OUT_OF_RANGE" && column.type === DataType.INT64;
      const cast = isTooLarge ? undefined : this.#cast(column, series.want);
      if (cast === undefined) for (const part of parts) series.parts.add(part);
      return cast;
    });
    if (isSame) return [rows];
    const left = kept.flatMap((column) => column ?? []);
    if (left.length === 0) return [];
    const isKept = (_: unknown, i: number) => kept[i] !== undefined;
    // A cast column goes to an existing series, so it needs no logical type.
    const meanings = rows.meanings?.map((meaning, i) => (kept[i] === columns[i] ? meaning : undefined)).filter(isKept);
    return [{ ...rows, measurements: measurements.filter(isKept), columns: left, meanings }];
  }
}

/** Returns the parts as a row batch, or undefined unless each is a single row that needs no block. */
export function asBatch(parts: readonly DeviceRows[]): Encoded | undefined {
  if (parts.length === 0 || parts.some(({ times }) => times.length !== 1)) return undefined;
  const builder = RowBuilder.shared();
  for (const { device, measurements, times, columns, meanings } of parts) {
    const types = columns.map(({ type }, i) => seriesTypeOf({ type, meaning: meanings?.[i] }));
    const layout = layoutOf(measurements, types);
    const values = columns.map((column) => valueAt(column, 0));
    if (layout === undefined || !builder.tryRow(device, layout, times[0] as bigint, values)) return undefined;
  }
  return { kind: "batch", batch: builder.finish() };
}

/** Yields to the event loop after each block. */
async function encode(rows: readonly DeviceRows[], clock: Clock, encoderVersion: EncoderVersion): Promise<Encoded> {
  const blocks: DeviceBlock[] = [];
  for (const { device, measurements, times, columns, meanings } of rows)
    for (const batch of tabletBatches(times, columns)) {
      if (blocks.length > 0) await yieldTurn(clock);
      blocks.push({ device, measurements, meanings, block: encodeBlock(batch, encoderVersion) });
    }
  return { kind: "blocks", blocks };
}
