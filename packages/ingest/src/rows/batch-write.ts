import type { ExpiredRows } from "@ringtide/cluster";
import {
  allEnded,
  asRingtideError,
  type ByteCache,
  type Config,
  hasCode,
  isTransient,
  maxPathLengthOf,
  Pacer,
  pathTooLongError,
  type RingtideError,
  splitSeries,
} from "@ringtide/common";
import { type DeviceBlock, LAST_TICKS } from "@ringtide/engine";
import {
  type Adjustment,
  addExpired,
  type Caller,
  type DoorHost,
  type Encoded,
  refusedSeries,
  type SharedWrite,
} from "@ringtide/session";
import {
  DataType,
  encodeBlock,
  MAX_PLAIN_BYTES,
  MAX_PLAIN_ROWS,
  type PlainRow,
  plainBytes,
  type SeriesType,
  seriesTypeNamed,
  seriesTypeOf,
  storedType,
  tabletBatches,
} from "@ringtide/tsfile";
import { DeviceValues, halvesOf, type Reason, type Refusal } from "./device-values.ts";
import type { EventCounts } from "./event-counts.ts";
import type { RowBatch } from "./row-batch.ts";

/** The types of a device's series that leaders have reported, for groups without a replica on this node. */
export interface LearnedTypes {
  readonly types: Map<string, SeriesType>;
  readonly untilMs: number;
}

export interface BatchOutcome {
  readonly rows: number;
  readonly points: number;
  /** The values that can never be written, in the order of their origins. */
  readonly refusals: readonly Refusal[];
  readonly expired: ExpiredRows | undefined;
}

interface BatchWriteParts extends SharedWrite {
  readonly host: DoorHost;
  readonly caller: Caller;
  readonly learned: ByteCache<LearnedTypes>;
  readonly adjustments: EventCounts<Adjustment>;
}

/** A device with up to this many rows is sent unencoded. Blocks this small would be split into rows anyway. */
const FEW_ROWS = 8;
/** A learned type is dropped after this time, because the series may have been deleted. */
const LEARNED_MS = 60_000;
/** An attempt learns the type conflicts of one group. This bounds the attempts if types keep changing. */
const MAX_TYPE_ROUNDS = 256;

/** Some devices and their encoded values, which are sent as one insert. */
interface Part {
  readonly devices: DeviceValues[];
  readonly what: Encoded;
}

interface PlainPart extends Part {
  readonly what: { readonly kind: "plain"; readonly rows: PlainRow[] };
  bytes: number;
}

/**
 * One write of a batch. Values that can never be written are refused one by one, and all others are written. Every row
 * has a time, so sending it again after a partial failure changes nothing.
 */
export class BatchWrite {
  readonly #parts: BatchWriteParts;
  readonly #batch: RowBatch;
  readonly #pacer: Pacer;
  readonly #refusals: Refusal[] = [];
  #rows = 0;
  #points = 0;
  #expired: ExpiredRows | undefined;
  /** This node's replicas may lag, so their schema refuses values only after a leader has refused some. */
  #trustsReplicas = false;

  constructor(parts: BatchWriteParts, batch: RowBatch) {
    this.#parts = parts;
    this.#batch = batch;
    this.#pacer = new Pacer(parts.host.clock);
  }

  async run(): Promise<BatchOutcome> {
    const devices = this.#byDevice();
    this.#checkPaths(devices);
    await this.#checkPrivileges(devices);
    await this.#createStorageGroups(devices);
    await this.#write(devices, 0);
    const refusals = this.#refusals.sort((a, b) => a.origin - b.origin);
    return { rows: this.#rows, points: this.#points, refusals, expired: this.#expired };
  }

  #byDevice(): readonly DeviceValues[] {
    const batch = this.#batch;
    const { config } = this.#parts.host;
    const devices = new Map<string, DeviceValues>();
    batch.devices.forEach((device, row) => {
      const problem = timeProblem(batch, row, config);
      if (problem !== undefined) {
        this.#refusals.push({ origin: batch.origins[row] as number, ...problem });
        return;
      }
      const values = devices.get(device) ?? new DeviceValues(batch, device);
      if (values.rows.length === 0) devices.set(device, values);
      values.add(row);
    });
    return Array.from(devices.values());
  }

  #checkPaths(devices: readonly DeviceValues[]): void {
    const maxLength = maxPathLengthOf(this.#parts.caller.node.cluster.metaState);
    for (const values of devices)
      for (const name of values.measurements)
        if (values.device.length + 1 + name.length > maxLength)
          values.judge(name, pathTooLong(`${values.device}.${name}`, maxLength));
  }

  /** Asks for one missing privilege only, which catches up with recent grants and makes one audit record. */
  async #checkPrivileges(devices: readonly DeviceValues[]): Promise<void> {
    const { principal, node } = this.#parts.caller;
    const forbidden = (values: DeviceValues): readonly string[] =>
      node.sessions.mayInsert(principal, values.device)
        ? []
        : values.measurements.filter((name) => !node.sessions.mayInsert(principal, `${values.device}.${name}`));
    const first = devices.find((values) => forbidden(values).length > 0);
    if (first === undefined) return;
    const need = { privilege: "INSERT_TIMESERIES", path: `${first.device}.${forbidden(first)[0]}` } as const;
    await node.sessions.require(principal, [need], "an insert").catch((error: unknown) => {
      if (!hasCode(error, "NO_PERMISSION")) throw error;
    });
    for (const values of devices)
      for (const name of forbidden(values)) {
        const message = `user ${principal.name} needs the privilege ${need.privilege} on ${values.device}.${name}`;
        values.judge(name, { code: "NO_PERMISSION", message });
      }
  }

  /** An insert would do this too, but one device without a storage group would fail all of it. */
  async #createStorageGroups(devices: readonly DeviceValues[]): Promise<void> {
    const { metaState, data } = this.#parts.caller.node.cluster;
    for (const values of devices) {
      if (metaState.storageGroupOf(values.device) !== undefined || values.isRefused) continue;
      await data.createStorageGroupFor(values.device, true).catch((error: unknown) => values.refuseAll(lasting(error)));
      await this.#pacer.pace();
    }
  }

  async #write(devices: readonly DeviceValues[], round: number): Promise<void> {
    const parts = await this.#encode(devices);
    await allEnded(parts.map((part) => this.#send(part, round)));
  }

  /** Sorts the devices into inserts. One new series or one block would take a whole insert off the fast path. */
  async #encode(devices: readonly DeviceValues[]): Promise<readonly Part[]> {
    const { host, caller } = this.#parts;
    const maxBytes = Math.min(MAX_PLAIN_BYTES / 2, host.config.raftLogBufferSize / 8);
    const blocks: DeviceBlock[] = [];
    const encoded: Part = { devices: [], what: { kind: "blocks", blocks } };
    const parts = [encoded];
    /** The last plain insert of devices with all their series, and that of devices with new ones. */
    const open = new Map<boolean, PlainPart>();
    for (const [i, values] of devices.entries()) {
      const isKnown = this.#settle(values);
      const plain = values.rows.length <= FEW_ROWS ? values.asPlainRows() : undefined;
      if (plain === undefined) {
        for (const { device, measurements, times, columns } of values.asTablets())
          for (const tablet of tabletBatches(times, columns)) {
            blocks.push({
              device,
              measurements,
              block: encodeBlock(tablet, caller.node.cluster.metaState.encoderVersion),
            });
            if (this.#pacer.isDue) await this.#pacer.pace();
          }
        encoded.devices.push(values);
        continue;
      }
      const ownBytes = plainBytes(plain);
      let part = open.get(isKnown);
      if (
        part === undefined ||
        part.bytes + ownBytes > maxBytes ||
        part.what.rows.length + plain.length > MAX_PLAIN_ROWS
      ) {
        part = { devices: [], what: { kind: "plain", rows: [] }, bytes: 0 };
        open.set(isKnown, part);
        parts.push(part);
      }
      part.devices.push(values);
      for (const row of plain) part.what.rows.push(row);
      part.bytes += ownBytes;
      if (i % 64 === 63 && this.#pacer.isDue) await this.#pacer.pace();
    }
    return parts;
  }

  /** Chooses a device's types. Returns false if it is known to need new series. */
  #settle(values: DeviceValues): boolean {
    const { host, caller, learned } = this.#parts;
    const { device } = values;
    const schema = caller.node.cluster.data.localSchemaOf(device);
    if (schema !== undefined && values.settleIfExact(schema.rowTargets)) return true;
    const entry = learned.get(device);
    const types = entry !== undefined && entry.untilMs > host.clock.monotonicMs() ? entry.types : undefined;
    const typeOf = (name: string): SeriesType | undefined => {
      const series = schema?.find(device, name);
      return series === undefined ? types?.get(name) : seriesTypeOf(series);
    };
    const isTrusted = this.#trustsReplicas && types === undefined;
    return values.settle({ typeOf, isTrusted }) || schema === undefined;
  }

  async #send({ devices, what }: Part, round: number): Promise<void> {
    const { caller, session, nextRequest } = this.#parts;
    try {
      if ((what.kind === "plain" ? what.rows : what.blocks).length > 0) {
        const { affected, expired } = await caller.node.sessions.insertNumbered(session, nextRequest(), what);
        this.#rows += affected;
        this.#expired = addExpired(this.#expired, expired);
      }
    } catch (error) {
      return this.#recover(devices, lasting(error), round);
    }
    for (const values of devices)
      this.#points += values.tally((refusal) => this.#refusals.push(refusal), this.#parts.adjustments);
  }

  /** Finds the values that caused an error, and writes the others. */
  async #recover(devices: readonly DeviceValues[], error: RingtideError, round: number): Promise<void> {
    const { code } = error;
    if ((code === "TYPE_MISMATCH" || code === "VALUE_OUT_OF_RANGE") && round < MAX_TYPE_ROUNDS) {
      this.#trustsReplicas = true;
      // An error that names no series means that one was created concurrently. The next attempt names it.
      if (this.#learn(devices, error) || round === 0) return this.#write(devices, round + 1);
    }
    const rest =
      code === "PATH_NOT_FOUND"
        ? await this.#withoutMissing(devices)
        : code === "SERIES_LIMIT"
          ? await this.#withoutNew(devices, error)
          : undefined;
    if (rest !== undefined) return allEnded(rest.map((some) => this.#write(some, round)));
    const halves = halvesOf(devices);
    if (halves !== undefined) return allEnded(halves.map((half) => this.#write(half, 0)));
    const values = devices[0] as DeviceValues;
    const pieces = (code === "TABLET_TOO_LARGE" ? values.splitRows() : undefined) ?? values.splitFields();
    if (pieces === undefined) values.refuseAll(error);
    for (const piece of pieces ?? [values]) await this.#write([piece], 0);
  }

  /** Records the types that an error reports. Returns true if one was new. */
  #learn(devices: readonly DeviceValues[], error: RingtideError): boolean {
    const { host, caller, learned } = this.#parts;
    const byDevice = new Map(devices.map((values) => [values.device, values]));
    const nowMs = host.clock.monotonicMs();
    let isNew = false;
    for (const { path, want } of refusedSeries(error)) {
      if (want === undefined) continue;
      const { device, measurement } = splitSeries(path);
      const type = seriesTypeNamed(want);
      if (byDevice.get(device)?.judge(measurement, type) === true) isNew = true;
      if (caller.node.cluster.data.localSchemaOf(device)?.find(device, measurement) !== undefined) continue;
      // Any MQTT value fits a text series, so the learned type would recreate a series that was deleted for that type.
      if (this.#batch.messages !== undefined && storedType(type) === DataType.TEXT) continue;
      const known = learned.get(device);
      const entry =
        known !== undefined && known.untilMs > nowMs ? known : { types: new Map(), untilMs: nowMs + LEARNED_MS };
      entry.types.set(measurement, type);
      learned.put(device, entry, 256 + entry.types.size * (64 + 2 * measurement.length));
    }
    return isNew;
  }

  /**
   * Refuses the series that a full group has listed. Returns the parts to write again, or undefined if it listed none
   * of them. An error is about one group, so each group gets a part of its own.
   */
  async #withoutNew(
    devices: readonly DeviceValues[],
    error: RingtideError,
  ): Promise<readonly (readonly DeviceValues[])[] | undefined> {
    const { data } = this.#parts.caller.node.cluster;
    const byDevice = new Map(devices.map((values) => [values.device, values]));
    let isNew = false;
    for (const series of refusedSeries(error)) {
      const { device, measurement } = splitSeries(series.path);
      isNew = byDevice.get(device)?.judge(measurement, series) === true || isNew;
      if (this.#pacer.isDue) await this.#pacer.pace();
    }
    return isNew ? Array.from(Map.groupBy(devices, ({ device }) => data.placeOf(device).group).values()) : undefined;
  }

  /**
   * Without automatic creation, a leader names one missing series per attempt, and an error has no room for thousands.
   * So this looks them all up. Returns the parts to write again, or undefined if it found nothing new.
   */
  async #withoutMissing(devices: readonly DeviceValues[]): Promise<readonly (readonly DeviceValues[])[] | undefined> {
    const { cluster, sessions } = this.#parts.caller.node;
    if (!cluster.metaState.templates.isEmpty) {
      // An insert adds the series of templates, unless its group refuses it earlier. Each group must report for itself.
      const groups = Map.groupBy(devices, ({ device }) => cluster.data.placeOf(device).group);
      if (groups.size > 1) return Array.from(groups.values());
    }
    const paths = devices.flatMap((values) => values.unrefused.map((name) => `${values.device}.${name}`));
    const existing = await sessions.shared.existingSeries(paths).catch((error: unknown) => {
      if (isTransient(asRingtideError(error))) throw error;
      // Halving needs no query, so it also works beyond the limits of one.
      return undefined;
    });
    if (existing === undefined) return undefined;
    let isNew = false;
    for (const values of devices) {
      for (const name of values.unrefused) {
        const path = `${values.device}.${name}`;
        if (existing.has(path)) continue;
        const message = `series ${path} does not exist, and enable_auto_create_schema is off`;
        isNew = values.judge(name, { code: "PATH_NOT_FOUND", message }) || isNew;
      }
      if (this.#pacer.isDue) await this.#pacer.pace();
    }
    return isNew ? [devices] : undefined;
  }
}

export function timeProblem(batch: RowBatch, row: number, config: Config): Reason | undefined {
  const time = batch.timeOf(row);
  if (time <= LAST_TICKS[config.timestampPrecision] || config.allowTimesAfter9999) return undefined;
  const message = `${batch.devices[row]}: time ${time} is beyond the year 9999 at the precision ${config.timestampPrecision}`;
  return { code: "TIME_OUT_OF_RANGE", message };
}

/** Returns an error that is about the values. Throws any other, which fails the whole write. */
function lasting(thrown: unknown): RingtideError {
  const error = asRingtideError(thrown);
  if (isTransient(error) || (error.spec.judges === undefined && error.code !== "NO_PERMISSION")) throw error;
  return error;
}

export function pathTooLong(path: string, maxLength?: number): Reason {
  const { code, message } = pathTooLongError(path, maxLength);
  return { code, message };
}
