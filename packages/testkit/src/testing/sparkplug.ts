/** Encodes Sparkplug B by the field numbers of its specification, so that tests do not depend on the node's schema. */

const TYPES =
  `Unknown Int8 Int16 Int32 Int64 UInt8 UInt16 UInt32 UInt64 Float Double Boolean String DateTime Text UUID DataSet
  Bytes File Template PropertySet PropertySetList Int8Array Int16Array Int32Array Int64Array UInt8Array UInt16Array
  UInt32Array UInt64Array FloatArray DoubleArray BooleanArray StringArray DateTimeArray`.split(/\s+/);

interface SentValue {
  readonly int?: number | bigint;
  readonly long?: number | bigint;
  readonly float?: number;
  readonly double?: number;
  readonly boolean?: boolean;
  readonly text?: string;
}

export interface SentMetric extends SentValue {
  readonly name?: string;
  readonly alias?: number | bigint;
  readonly timestamp?: number;
  /** As the specification names it. */
  readonly type?: string;
  readonly isHistorical?: boolean;
  readonly isTransient?: boolean;
  readonly isNull?: boolean;
  readonly properties?: Readonly<Record<string, SentValue>>;
  readonly bytes?: readonly number[];
  readonly dataSet?: { readonly types: Readonly<Record<string, string>>; readonly rows: readonly SentValue[][] };
  readonly template?: {
    readonly metrics: readonly SentMetric[];
    readonly parameters?: readonly SentMetric[];
    readonly isDefinition?: boolean;
  };
}

interface SentPayload {
  readonly timestamp?: number | undefined;
  readonly seq?: number | undefined;
  readonly uuid?: string;
  readonly metrics: readonly SentMetric[];
}

type Bytes = readonly number[];

export function sparkplugPayload({ timestamp, seq, uuid, metrics }: SentPayload): Uint8Array {
  const list = joined(...metrics.map((metric) => nested(2, metricBytes(metric))));
  return new Uint8Array(joined(integer(1, timestamp), list, integer(3, seq), text(4, uuid)));
}

function metricBytes(metric: SentMetric): Bytes {
  const { properties, dataSet, template } = metric;
  return joined(
    text(1, metric.name),
    integer(2, metric.alias),
    integer(3, metric.timestamp),
    typeField(4, metric.type),
    integer(5, metric.isHistorical),
    integer(6, metric.isTransient),
    integer(7, metric.isNull),
    nested(9, properties && propertyBytes(properties)),
    valueBytes(10, metric),
    nested(16, metric.bytes),
    nested(17, dataSet && dataSetBytes(dataSet)),
    nested(18, template && templateBytes(template)),
  );
}

function propertyBytes(properties: NonNullable<SentMetric["properties"]>): Bytes {
  return Object.entries(properties).flatMap(([key, value]) => [...text(1, key), ...nested(2, valueBytes(3, value))]);
}

function dataSetBytes({ types, rows }: NonNullable<SentMetric["dataSet"]>): Bytes {
  const columns = Object.entries(types).flatMap(([name, type]) => [...text(2, name), ...typeField(3, type)]);
  const rowBytes = (row: readonly SentValue[]): Bytes => row.flatMap((cell) => nested(1, valueBytes(1, cell)));
  return columns.concat(rows.flatMap((row) => nested(4, rowBytes(row))));
}

function templateBytes({ metrics, parameters = [], isDefinition = false }: NonNullable<SentMetric["template"]>): Bytes {
  return joined(
    metrics.flatMap((metric) => nested(2, metricBytes(metric))),
    parameters.flatMap((one) => nested(3, [text(1, one.name), typeField(2, one.type), valueBytes(3, one)].flat())),
    integer(5, isDefinition),
  );
}

/** The fields of a value have the same order in all messages. */
function valueBytes(first: number, value: SentValue): Bytes {
  const { float, double } = value;
  return joined(
    integer(first, value.int),
    integer(first + 1, value.long),
    float === undefined ? [] : [...varint(8 * (first + 2) + 5), ...new Uint8Array(Float32Array.of(float).buffer)],
    double === undefined ? [] : [...varint(8 * (first + 3) + 1), ...new Uint8Array(Float64Array.of(double).buffer)],
    integer(first + 4, value.boolean),
    text(first + 5, value.text),
  );
}

/** This is many times faster than `flat`, which matters to benchmarks. */
function joined(...parts: readonly Bytes[]): Bytes {
  const bytes: number[] = [];
  for (const part of parts) for (const byte of part) bytes.push(byte);
  return bytes;
}

function typeField(field: number, type: string | undefined): Bytes {
  return integer(field, type === undefined ? undefined : TYPES.indexOf(type));
}

function integer(field: number, value: number | bigint | boolean | undefined): Bytes {
  return value === undefined ? [] : joined(varint(8 * field), varint(value));
}

function text(field: number, value: string | undefined): Bytes {
  return nested(field, value === undefined ? undefined : Array.from(Buffer.from(value)));
}

function nested(field: number, bytes: Bytes | undefined): Bytes {
  return bytes === undefined ? [] : joined(varint(8 * field + 2), varint(bytes.length), bytes);
}

/** A negative number takes ten bytes. */
function varint(value: number | bigint | boolean): Bytes {
  const bytes: number[] = [];
  let rest = BigInt.asUintN(64, BigInt(value));
  for (; rest >= 128n; rest >>= 7n) bytes.push(Number(rest & 127n) | 128);
  return [...bytes, Number(rest)];
}
