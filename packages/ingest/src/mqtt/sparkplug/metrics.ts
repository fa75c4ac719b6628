import { asRingtideError, bytesText, type ErrorCode, RingtideError } from "@ringtide/common";
import type { Metric, Parameter, Template, Uint64 } from "@ringtide/proto/sparkplug";
import { type Layouts, type Reading, refuse } from "../gathering.ts";
import { AVAILABLE_SUFFIX, nodeOf } from "../members.ts";
import { MAX_NAMES } from "../message.ts";
import type { Scalar } from "../values.ts";
import { type Definition, MAX_NAME_LENGTH, requireShallow, sizeOfName } from "./births.ts";
import type { EdgeNode } from "./edge-node.ts";
import type { Context, Source } from "./source.ts";
import { elementsOf, hasBadQuality, hasScalar, isArrayType, nameOfType, scalarOf, textOfDataSet } from "./values.ts";

/** These belong to the protocol, and measure nothing. */
const PROTOCOL_METRICS: ReadonlySet<string> = new Set(["bdSeq", "Node Control/Rebirth", "Device Control/Rebirth"]);
/** An alias takes a byte or two, and stands for a whole path. */
const MAX_PATH_BYTES = 16 * 1024 * 1024;
const MAX_REFUSALS = 100;
const SHORT_ROW = 32;

/** The units that series get once they exist, by device and measurement. Undefined while the cluster cannot store them. */
export type Units = Map<string, Map<string, string>> | undefined;

interface MetricRowsParts {
  readonly reading: Reading;
  readonly edge: EdgeNode;
  readonly source: Source;
  readonly context: Context;
  readonly layouts: Layouts;
  readonly units: Units;
  /** Returns the ticks for a metric's timestamp, or undefined if the metric is to be skipped. */
  readonly timeOf: (timestamp: Uint64 | null) => number | bigint | undefined;
}

/** Converts the metrics of one message to rows. Consecutive metrics with one timestamp share a row. */
export class MetricRows {
  /** The values that lack a definition, and the first of them. */
  unknown = 0;
  firstUnknown = "";
  readonly #parts: MetricRowsParts;
  #names: string[] = [];
  #values: Scalar[] = [];
  /** The names of a row that is too long to search. */
  #nameSet: Set<string> | undefined;
  #timestamp: Uint64 | null = null;
  #elements = 0;
  #pathBytes = 0;
  #refusals = 0;

  constructor(parts: MetricRowsParts) {
    this.#parts = parts;
  }

  addAll(metrics: readonly Metric[]): void {
    this.#addMembers(metrics, "", null, 0);
    this.#endRow();
  }

  #addMembers(metrics: readonly Metric[], prefix: string, timestamp: Uint64 | null, depth: number): void {
    const { definitions, doubt } = this.#parts.context;
    for (const metric of metrics) {
      const { alias } = metric;
      let name = metric.name ? prefix + metric.name : undefined;
      let definition: Definition | undefined;
      if (name !== undefined) definition = definitions?.named(name);
      else if (alias !== null && doubt === undefined) definition = definitions?.withAlias(alias);
      name ??= definition?.[0];
      if (name === undefined) {
        if (alias === null)
          this.#refuse("REQUEST_INVALID", "a metric has neither a name nor an alias: correct the sender");
        else this.#noteUnknown(`the alias ${alias}`);
        continue;
      }
      this.#countPath(name);
      try {
        this.#addMetric(metric, name, definition, metric.timestamp ?? timestamp, depth);
      } catch (thrown) {
        if (this.#refusals > MAX_REFUSALS || this.#pathBytes > MAX_PATH_BYTES) throw thrown;
        const { code, message } = asRingtideError(thrown);
        this.#refuse(code, `metric ${name.slice(0, 100)}: ${message}`);
      }
    }
  }

  #addMetric(
    metric: Metric,
    name: string,
    definition: Definition | undefined,
    timestamp: Uint64 | null,
    depth: number,
  ): void {
    if (name.length > MAX_NAME_LENGTH || name.startsWith("\uFEFF"))
      throw new RingtideError(
        "PATH_INVALID",
        `a name may have ${MAX_NAME_LENGTH} characters, and cannot begin with a byte order mark`,
      );
    if (PROTOCOL_METRICS.has(name) || metric.template?.isDefinition === true) return;
    if (metric.isTransient === true) {
      this.#skip(name, "is transient");
      return;
    }
    if (timestamp !== this.#timestamp) this.#endRow();
    this.#timestamp = timestamp;
    const isBad = hasBadQuality(metric);
    const isNull = metric.isNull === true || Number.isNaN(metric.float ?? metric.double);
    if (isNull) this.#addFlag(name, false);
    else if (metric.template !== null) {
      this.#addFlag(name, !isBad);
      this.#addInstance(metric.template, `${name}/`, timestamp, depth + 1);
    } else if (this.#addValue(metric, name, definition) || isBad) this.#addFlag(name, !isBad);
  }

  #addInstance({ metrics, parameters }: Template, prefix: string, timestamp: Uint64 | null, depth: number): void {
    requireShallow(depth);
    this.#addMembers(parameters.filter(hasScalar).map(asMetric), prefix, timestamp, depth);
    this.#addMembers(metrics, prefix, timestamp, depth);
  }

  /** Returns false if nothing is stored. */
  #addValue(metric: Metric, name: string, definition: Definition | undefined): boolean {
    const { bytes, dataSet } = metric;
    const type = metric.type || (definition?.[1] ?? 0);
    const fields: string[] = [];
    if (dataSet !== null) this.#add(name, textOfDataSet(dataSet));
    else if (bytes !== null) {
      if (!isArrayType(type)) return this.#skip(name, `has bytes (${nameOfType(type)}), which are not stored`);
      const elements = elementsOf(bytes, type, MAX_NAMES - this.#elements);
      this.#elements += elements.length;
      for (const [i, element] of elements.entries()) {
        this.#countPath(name);
        this.#add(`${name}/${i}`, element);
        fields.push(`${name}/${i}`);
      }
    } else {
      if (!hasScalar(metric)) return hasBadQuality(metric) ? false : this.#skip(name, "has no value");
      const value = scalarOf(metric, type);
      if (value === undefined && type === 0) return this.#noteUnknown(`the type of ${name}`);
      if (value === undefined)
        throw new RingtideError(
          "TYPE_MISMATCH",
          `its value is not ${nameOfType(type)}: request a rebirth of the edge node`,
        );
      this.#add(name, value);
    }
    if (definition?.[3] !== undefined) this.#addUnit(name, bytes === null ? [name] : fields, definition[3]);
    return true;
  }

  #addUnit(name: string, fields: readonly string[], unit: string): void {
    const { edge, source, units, context } = this.#parts;
    if (source.withoutUnit.size === 0 || context.definitions !== source.birth?.current) return;
    if (units === undefined || !source.withoutUnit.delete(name)) return;
    edge.hasChangedState = true;
    for (const field of fields) units.set(source.path, (units.get(source.path) ?? new Map()).set(nodeOf(field), unit));
  }

  /** A flag for every metric would double the series, so it begins with the first gap. */
  #addFlag(name: string, isAvailable: boolean): void {
    const { edge, source, context } = this.#parts;
    if (source.flagged.size === 0 || !source.flagged.has(name)) {
      if (isAvailable) return;
      // A sender's own flag has precedence.
      if (context.definitions?.named(name + AVAILABLE_SUFFIX) !== undefined) {
        this.#skip(name, "is null or bad");
        return;
      }
      edge.reserve(sizeOfName(name));
      source.flagged.add(name);
      edge.hasChangedState = true;
    }
    this.#add(name + AVAILABLE_SUFFIX, isAvailable);
  }

  #add(name: string, value: Scalar): void {
    if (this.#names.length === SHORT_ROW) this.#nameSet = new Set(this.#names);
    if (this.#nameSet?.has(name) ?? this.#names.includes(name)) this.#endRow();
    this.#nameSet?.add(name);
    this.#names.push(name);
    this.#values.push(value);
  }

  #endRow(): void {
    if (this.#names.length === 0) return;
    const { reading, source, layouts, timeOf } = this.#parts;
    const names = this.#names;
    const values = this.#values;
    this.#names = [];
    this.#values = [];
    this.#nameSet = undefined;
    const time = timeOf(this.#timestamp);
    if (time !== undefined) reading.into.addRow(source.path, layouts.of(names, values), values, time, values);
  }

  #countPath(name: string): void {
    const bytes = this.#parts.source.path.length + name.length;
    this.#parts.reading.into.pathBytes += name.length;
    this.#pathBytes += bytes;
    if (this.#pathBytes <= MAX_PATH_BYTES) return;
    const message = `the paths of the payload take more than ${bytesText(MAX_PATH_BYTES)}: send several messages`;
    throw new RingtideError("TABLET_TOO_LARGE", message);
  }

  #refuse(code: ErrorCode, message: string): void {
    // An error takes a few microseconds, and one message may have 100,000 metrics.
    if (++this.#refusals > MAX_REFUSALS)
      throw new RingtideError(code, `${message}; the rest of the message was not read`);
    refuse(this.#parts.reading, { code, message });
  }

  #skip(name: string, why: string): false {
    const { reading, source } = this.#parts;
    reading.into.adjusted("valueSkipped", 1, `${source.path}: the metric ${name} ${why}`);
    return false;
  }

  #noteUnknown(what: string): false {
    if (this.unknown++ === 0) this.firstUnknown = what;
    return false;
  }
}

function asMetric({ name, type, int, long, float, double, boolean, text }: Parameter): Metric {
  return { ...NO_METRIC, name, type, int, long, float, double, boolean, text };
}

const NO_METRIC = {
  alias: null,
  timestamp: null,
  isHistorical: null,
  isTransient: null,
  isNull: null,
  properties: null,
  bytes: null,
  dataSet: null,
  template: null,
} as const;
