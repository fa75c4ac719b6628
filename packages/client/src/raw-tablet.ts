import { RingtideError } from "@ringtide/common";
import type { Init, RawColumn, RawTablet as RawMessage } from "@ringtide/proto";
import { bytesOf, type Column, hasBytes, seriesTypeNamed, type Times, typedAs, typeName } from "@ringtide/tsfile";
import { arraysOf, measurementOf, type TabletInput } from "./tablet.ts";
import type { Precision } from "./time.ts";

/** Rows of one device that the node will encode. Create it with `rawTabletFromArrays`. */
export class RawTablet {
  readonly device: string;
  readonly message: Init<RawMessage>;
  readonly sizeBytes: number;
  /** See `Tablet.precision`. */
  readonly precision: Precision | undefined;

  constructor(device: string, times: Uint8Array, columns: readonly Init<RawColumn>[], precision?: Precision) {
    this.precision = precision;
    this.device = device;
    this.message = { device, times, columns };
    this.sizeBytes = columns.reduce((sum, column) => sum + sizeOf(column), times.length);
  }
}

/**
 * Like `tabletFromArrays`, with the same errors, but leaves the encoding to the node. Use it if the client is short of
 * CPU. It sends at least 4x as many bytes.
 */
export function rawTabletFromArrays(input: TabletInput): RawTablet {
  const { times, values, madeFor } = arraysOf(input, input?.precision);
  const columns = input.columns.map(({ name, type }, i) => ({
    ...rawColumn(measurementOf(name), values[i] as Column),
    meaning: typedAs(seriesTypeNamed(type)).meaning ?? "",
  }));
  return new RawTablet(input.device, timeBytes(times), columns, madeFor);
}

function rawColumn(name: string, given: Column): Init<RawColumn> {
  const column = { name, type: typeName(given.type), present: given.present };
  if (!hasBytes(given)) return { ...column, values: bytesOf(given.values) };
  const { offsets, bytes } = given.values;
  return { ...column, texts: Array.from(offsets.subarray(1), (end, i) => bytes.subarray(offsets[i], end)) };
}

function sizeOf({ values, texts }: Init<RawColumn>): number {
  return (texts ?? []).reduce((sum, text) => sum + text.length, values?.length ?? 0);
}

function timeBytes(times: Times): Uint8Array {
  if (times instanceof BigInt64Array) return bytesOf(times);
  if (typeof times[0] === "bigint") return bytesOf(BigInt64Array.from(times as readonly bigint[]));
  const words = new Int32Array(times.length * 2);
  for (let i = 0; i < times.length; i++) {
    const time = times[i] as number;
    if (!Number.isSafeInteger(time))
      throw new RingtideError("TIME_OUT_OF_RANGE", `row ${i}: time ${time} is not a safe integer; pass a bigint`);
    const upper = Math.floor(time / 2 ** 32);
    words[2 * i] = time - upper * 2 ** 32;
    words[2 * i + 1] = upper;
  }
  return bytesOf(words);
}
