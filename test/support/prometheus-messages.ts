/** The messages of Prometheus's remote write and remote read. Tests with Prometheus itself confirm the encoding. */
import { ByteWriter, concatBytes, utf8Bytes } from "@ringtide/common";
import { decodeSnappy, snappyElements, snappyHead } from "@ringtide/common/node";
import { FieldReader, fieldTag } from "@ringtide/proto";

const STALE_BITS = 0x7ff0000000000002n;
const OPERATORS = ["=", "!=", "=~", "!~"] as const;

export const SNAPPY_HEADERS = { "content-encoding": "snappy", "content-type": "application/x-protobuf" } as const;

export type Labels = Readonly<Record<string, string>>;
export type Sample = readonly [timeMs: number, value: number | "stale"];
export type Matcher = readonly [label: string, operator: (typeof OPERATORS)[number], value: string];

export interface TimeSeries {
  readonly labels: Labels;
  readonly samples: readonly Sample[];
}

export function snappy(message: Uint8Array): Uint8Array {
  const steps = snappyElements(message);
  for (let step = steps.next(); ; step = steps.next())
    if (step.done) return concatBytes([snappyHead(message.length), ...step.value]);
}

/** Encodes a string, or a message that consists of these fields. */
export function field(number: number, ...parts: readonly (string | Uint8Array)[]): Uint8Array {
  const value = concatBytes(parts.map((part) => (typeof part === "string" ? utf8Bytes(part) : part)));
  return new ByteWriter(value.length + 8).varint(fieldTag(number, "bytes")).varint(value.length).raw(value).view();
}

export function integerField(number: number, value: number | bigint): Uint8Array {
  const out = new ByteWriter(16).u8(fieldTag(number, "varint"));
  let rest = BigInt.asUintN(64, BigInt(value));
  for (; rest > 127n; rest >>= 7n) out.u8(Number(rest & 127n) | 128);
  return out.u8(Number(rest)).view();
}

export function labelField(name: string, value: string | Uint8Array): Uint8Array {
  return field(1, field(1, name), field(2, value));
}

export function sampleField([timeMs, value]: Sample): Uint8Array {
  const out = new ByteWriter(16).u8(fieldTag(1, "double"));
  return field(2, (value === "stale" ? out.i64(STALE_BITS) : out.f64(value)).view(), integerField(2, timeMs));
}

export function seriesField({ labels, samples }: TimeSeries): Uint8Array {
  const labelFields = Object.entries(labels).map(([name, value]) => labelField(name, value));
  return field(1, ...labelFields, concatBytes(samples.map(sampleField)));
}

/** Returns the compressed body of a write. */
export function writeRequest(series: readonly TimeSeries[]): Uint8Array {
  return snappy(concatBytes(series.map(seriesField)));
}

export function queryField(matchers: readonly Matcher[], fromMs: number | bigint, toMs: number | bigint): Uint8Array {
  const matcherFields = matchers.map(([label, operator, value]) =>
    field(3, integerField(1, OPERATORS.indexOf(operator)), field(2, label), field(3, value)),
  );
  return field(1, integerField(1, fromMs), integerField(2, toMs), ...matcherFields);
}

/** Returns the compressed body of a read. By default, it asks for all times. */
export function readRequest(
  matchers: readonly Matcher[],
  fromMs: number | bigint = -(2n ** 63n),
  toMs: number | bigint = 2n ** 63n - 1n,
): Uint8Array {
  return snappy(queryField(matchers, fromMs, toMs));
}

/** Returns the series of each result in a compressed ReadResponse. */
export function readResults(body: Uint8Array): TimeSeries[][] {
  const reader = new FieldReader(decodeSnappy(body));
  const view = new DataView(reader.buf.buffer);
  const each = <T>(read: (field: number) => T): T[] => {
    const items: T[] = [];
    while (reader.hasMore) {
      const number = reader.tag() >>> 3;
      const outer = reader.enter();
      items.push(read(number));
      reader.leave(outer);
    }
    return items;
  };
  const text = (): string => Buffer.from(reader.buf.subarray(reader.pos, reader.len)).toString();
  const sample = (): Sample => {
    const at = reader.pos + 1;
    reader.skip(10);
    const timeMs = reader.int64Number();
    return [timeMs, view.getBigInt64(at, true) === STALE_BITS ? "stale" : view.getFloat64(at, true)];
  };
  const series = (): TimeSeries => {
    const labels: string[][] = [];
    const samples: Sample[] = [];
    each((number) => (number === 1 ? labels.push(each(text)) : samples.push(sample())));
    return { labels: Object.fromEntries(labels), samples };
  };
  return each(() => each(series));
}
