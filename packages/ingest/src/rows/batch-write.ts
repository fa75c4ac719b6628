import type { ExpiredRows } from "@ringtide/cluster";
import {
  allEnded,
  asRingtideError,
  type ByteCache,
  type Config,
  hasCode,
  isTransient,
  MAX_PATH_LENGTH,
  Pacer,
  RingtideError,
  splitSeries,
  tenantOf,
} from "@ringtide/common";
import { type DeviceBlock, LAST_TICKS } from "@ringtide/engine";
import {
  type Adjustment,
  addExpired,
  type Caller,
  type Encoded,
  type EndpointHost,
  refusedSeries,
  type SharedWrite,
} from "@ringtide/session";
import {
  DataType,
  encodeBlock,
  MAX_PLAIN_BYTES,
  MAX_PLAIN_ROWS,
  plainRowBytes,
  RowBuilder,
  type SeriesType,
  seriesTypeNamed,
  seriesTypeOf,
  storedType,
  tabletBatches,
} from "@ringtide/tsfile";
import { DeviceValues, halvesOf, needsBlock, pathTooLong, type Reason, type Refusal } from "./device-values.ts";
import type { EventCounts } from "./event-counts.ts";
import type { Layout, ParsedRows } from "./parsed-rows.ts";

/**
 * Marks a device whose values were converted or refused, so that its next rows are not sent as they are. `types` has
 * what leaders have reported of its series, for groups without a replica on this node.
 */
export interface LearnedTypes {
  readonly types: Map<string, SeriesType>;
  /** Why series could not be widened. Asking again would read their history for each batch. */
  readonly unwidened: Map<string, string>;
  readonly untilMs: number;
  /** The cluster's count of widenings when `types` was last checked. */
  widenings: number;
  /** When `types` and `unwidened` were last empty. */
  sinceMs: number;
}

export interface BatchOutcome {
  readonly rows: number;
  readonly points: number;
  /** The values that can never be written, in the order of their origins. */
  readonly refusals: readonly Refusal[];
  readonly expired: ExpiredRows | undefined;
  /** The rows of tenants without disk space. Their senders must keep them, and send them again. */
  readonly deferred: { readonly error: RingtideError; readonly origins: ReadonlySet<number> } | undefined;
}

interface BatchWriteParts extends SharedWrite {
  readonly host: EndpointHost;
  readonly caller: Caller;
  readonly learned: ByteCache<LearnedTypes>;
  /** What was learned before this time may be about deleted series. */
  readonly deletingUntilMs: number;
  readonly adjustments: EventCounts<Adjustment>;
}

/** A learned type is dropped after this time, because the series may have expired, or its deletion may not be listed. */
const LEARNED_MS = 60_000;
/** An attempt learns the type conflicts of one group. This bounds the attempts if types keep changing. */
const MAX_TYPE_ROUNDS = 256;

/** Some devices and their encoded values, which are sent as one insert. */
interface Part {
  readonly devices: DeviceValues[];
  readonly what: Encoded;
}

/**
 * One write of a batch. Values that can never be written are refused one by one, and all others are written. Every row
 * has a time, so sending it again after a partial failure changes nothing.
 */
export class BatchWrite {
  readonly #parts: BatchWriteParts;
  readonly #batch: ParsedRows;
  readonly #pacer: Pacer;
  readonly #refusals: Refusal[] = [];
  #rows = 0;
  #points = 0;
  #expired: ExpiredRows | undefined;
  #deferred: { readonly error: RingtideError; readonly origins: Set<number> } | undefined;
  /** This node's replicas may lag, so their schema refuses values only after a leader has refused some. */
  #trustsReplicas = false;
  /** Only the first attempt waits for `commit_delay_ms`. MQTT has held its messages for that long already. */
  #hasWaited: boolean;

  constructor(parts: BatchWriteParts, batch: ParsedRows) {
    this.#parts = parts;
    this.#batch = batch;
    this.#hasWaited = batch.messages !== undefined;
    this.#pacer = new Pacer(parts.host.clock);
  }

  async run(): Promise<BatchOutcome> {
    const special = this.#specialDevices();
    const { devices } = this.#batch;
    if (special.size === 0) await this.#writeUnchanged(undefined);
    else {
      const { usual = [], other = [] } = Object.groupBy(devices.keys(), (row) =>
        special.has(devices[row] as string) ? "other" : "usual",
      );
      await allEnded([this.#writeUnchanged(usual), this.#writeByDevice(other)]);
    }
    const refusals = this.#refusals.sort((a, b) => a.origin - b.origin);
    return { rows: this.#rows, points: this.#points, refusals, expired: this.#expired, deferred: this.#deferred };
  }

  /** Returns the devices that become tablets, or whose values probably do not have the types of their series. */
  #specialDevices(): ReadonlySet<string> {
    const batch = this.#batch;
    const hasLearned = this.#parts.learned.usedBytes > 0;
    const special = new Set(batch.devicesWithManyRows());
    for (let row = 0; row < batch.rows; row++) {
      const device = batch.devices[row] as string;
      if (needsBlock(batch, row) || (hasLearned && this.#learnedOf(device) !== undefined)) special.add(device);
    }
    return special;
  }

  #learnedOf(device: string): LearnedTypes | undefined {
    const { host, caller, learned, deletingUntilMs } = this.#parts;
    const entry = learned.get(device);
    if (entry === undefined) return undefined;
    const nowMs = host.clock.monotonicMs();
    if (entry.untilMs <= nowMs) {
      learned.delete(device);
      return undefined;
    }
    if (entry.sinceMs < deletingUntilMs) {
      // Converted values would create a deleted series again, with its old type.
      entry.types.clear();
      entry.unwidened.clear();
      entry.sinceMs = nowMs;
    }
    const { widenings } = caller.node.cluster.metaState;
    if (entry.widenings !== widenings) {
      // A series that has become DOUBLE still accepts FLOAT, so no error would stop the rounding of its values.
      for (const [name, type] of entry.types) if (type === DataType.FLOAT) entry.types.delete(name);
      entry.widenings = widenings;
    }
    return entry;
  }

  /**
   * The usual case: sends these rows, or all, as they were parsed, without an object for each device. If anything is
   * wrong with them, writes them by device instead.
   */
  async #writeUnchanged(rows: readonly number[] | undefined): Promise<void> {
    if (rows?.length === 0) return;
    const { host, caller } = this.#parts;
    const { sessions, cluster } = caller.node;
    const byDevice = () => this.#writeByDevice(rows ?? this.#batch.devices.keys());
    const batch = this.#batch.finish(rows);
    const isUsual =
      batch.timeRange.to <= LAST_TICKS[host.config.timestampPrecision] &&
      batch.coversDevices((path) => sessions.mayInsert(caller.principal, path)) &&
      batch.coversDevices((path) => cluster.metaState.storageGroupOf(path) !== undefined);
    if (!isUsual) return byDevice();
    // Writing by device finds the values that caused a lasting error, and reports them.
    const error = await this.#insert({ kind: "batch", batch }).catch(lasting);
    if (error !== undefined) return byDevice();
    this.#points += batch.formats.reduce((points, { columns }) => points + columns.length, 0);
  }

  async #writeByDevice(rows: Iterable<number>): Promise<void> {
    const devices = this.#byDevice(rows);
    this.#checkPaths(devices);
    await this.#checkPrivileges(devices);
    await this.#createStorageGroups(devices);
    await this.#write(devices, 0);
  }

  #byDevice(rows: Iterable<number>): readonly DeviceValues[] {
    const batch = this.#batch;
    const { config } = this.#parts.host;
    const devices = new Map<string, DeviceValues>();
    for (const row of rows) {
      const device = batch.devices[row] as string;
      const problem = timeProblem(batch, row, config);
      if (problem !== undefined) {
        const points = (batch.layouts[row] as Layout).types.length;
        this.#refusals.push({ origin: batch.origins[row] as number, points, ...problem });
        continue;
      }
      const values = devices.get(device) ?? new DeviceValues(batch, device);
      if (values.rows.length === 0) devices.set(device, values);
      values.add(row);
    }
    return Array.from(devices.values());
  }

  #checkPaths(devices: readonly DeviceValues[]): void {
    for (const values of devices)
      for (const name of values.measurements)
        if (values.device.length + 1 + name.length > MAX_PATH_LENGTH)
          values.judge(name, pathTooLong(`${values.device}.${name}`));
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
    const { metaState, data, coordinator } = this.#parts.caller.node.cluster;
    let caughtUp: Promise<unknown> | undefined;
    for (const values of devices) {
      if (metaState.storageGroupOf(values.device) !== undefined || values.isRefused) continue;
      const refusal = await data.createStorageGroupFor(values.device, true).catch(lasting);
      if (refusal !== undefined) {
        // Another node may just have created the device's storage group.
        caughtUp ??= coordinator.catchUpMetaForWrite();
        await caughtUp;
        if (metaState.storageGroupOf(values.device) === undefined) values.refuseAll(refusal);
      }
      await this.#pacer.pace();
    }
  }

  async #write(devices: readonly DeviceValues[], round: number): Promise<void> {
    const parts = await this.#encode(devices);
    if (await this.#widen(devices)) return this.#write(devices, round);
    await allEnded(parts.map((part) => this.#send(part, round)));
  }

  /** Asks to widen the INT64 series for which the devices have fractions. Returns true if any is no longer INT64. */
  async #widen(devices: readonly DeviceValues[]): Promise<boolean> {
    const { data } = this.#parts.caller.node.cluster;
    const asked = new Map<string, readonly [DeviceValues, string]>();
    for (const values of devices)
      for (const name of values.fieldsToWiden()) {
        const refusal = this.#learnedOf(values.device)?.unwidened.get(name);
        if (refusal === undefined) asked.set(`${values.device}.${name}`, [values, name]);
        else values.noteWidening(name, refusal);
      }
    if (asked.size === 0) return false;
    const { refusals } = await data.widen({ paths: Array.from(asked.keys()), onlyInferred: true });
    const reasons = new Map(refusals.map(({ path, reason }) => [path, reason]));
    for (const [path, [values, measurement]] of asked) {
      const refusal = reasons.get(path);
      values.noteWidening(measurement, refusal);
      if (refusal === undefined) this.#learnedOf(values.device)?.types.delete(measurement);
      else this.#remember(values.device, { measurement, refusal });
    }
    return reasons.size < asked.size;
  }

  /** Sorts the devices into one insert of tablets and several row batches. */
  async #encode(devices: readonly DeviceValues[]): Promise<readonly Part[]> {
    const { host, caller } = this.#parts;
    const blocks: DeviceBlock[] = [];
    const tablets: Part = { devices: [], what: { kind: "blocks", blocks } };
    const parts = [tablets];
    // Each batch must fit into a log entry.
    const maxBytes = Math.min(MAX_PLAIN_BYTES / 2, host.config.raftLogBufferSize / 8);
    const builder = new RowBuilder();
    let open: DeviceValues[] = [];
    let openBytes = 0;
    const close = (): void => {
      parts.push({ devices: open, what: { kind: "batch", batch: builder.finish() } });
      builder.clear();
      open = [];
      openBytes = 0;
    };
    for (const [i, values] of devices.entries()) {
      this.#settle(values);
      if (values.needsTablets) {
        for (const { device, measurements, times, columns } of values.asTablets())
          for (const tablet of tabletBatches(times, columns)) {
            const block = encodeBlock(tablet, caller.node.cluster.metaState.encoderVersion);
            blocks.push({ device, measurements, block });
            if (this.#pacer.isDue) await this.#pacer.pace();
          }
        tablets.devices.push(values);
        continue;
      }
      const ownBytes = values.rows.reduce((bytes, row) => bytes + plainBytesOf(this.#batch, row), 0);
      if (open.length > 0 && (openBytes + ownBytes > maxBytes || builder.rows + values.rows.length > MAX_PLAIN_ROWS))
        close();
      values.addTo(builder);
      open.push(values);
      openBytes += ownBytes;
      if (i % 64 === 63 && this.#pacer.isDue) await this.#pacer.pace();
    }
    close();
    return parts;
  }

  /** Chooses a device's types. */
  #settle(values: DeviceValues): void {
    const { device } = values;
    const schema = this.#parts.caller.node.cluster.data.localSchemaOf(device);
    const types = this.#learnedOf(device)?.types;
    const typeOf = (name: string): SeriesType | undefined => {
      const series = schema?.find(device, name);
      return series === undefined ? types?.get(name) : seriesTypeOf(series);
    };
    values.settle({ typeOf, isTrusted: this.#trustsReplicas && (types?.size ?? 0) === 0 });
  }

  async #insert(what: Encoded): Promise<undefined> {
    const { caller, session, nextRequest } = this.#parts;
    if ((what.kind === "batch" ? what.batch.rows : what.blocks.length) === 0) return;
    const sent =
      what.kind === "batch" ? { ...what, isInferred: true, hasWaited: this.#hasWaited } : { ...what, isInferred: true };
    const { affected, expired } = await caller.node.sessions
      .insertNumbered(session, nextRequest(), sent)
      .finally(() => {
        this.#hasWaited = true;
      });
    this.#rows += affected;
    this.#expired = addExpired(this.#expired, expired);
  }

  async #send({ devices, what }: Part, round: number): Promise<void> {
    const error = await this.#insert(what).catch(lasting);
    if (error !== undefined) return this.#recover(devices, error, round);
    for (const values of devices) {
      this.#points += values.tally((refusal) => this.#refusals.push(refusal), this.#parts.adjustments);
      if (values.hasVerdicts && this.#learnedOf(values.device) === undefined) this.#remember(values.device);
    }
  }

  /** Marks a device, and records the type of one of its series, or why that cannot be widened. */
  #remember(
    device: string,
    series?: { readonly measurement: string; readonly type?: SeriesType; readonly refusal?: string },
  ): void {
    const { host, caller, learned } = this.#parts;
    const entry = this.#learnedOf(device) ?? {
      types: new Map(),
      unwidened: new Map(),
      sinceMs: host.clock.monotonicMs(),
      untilMs: host.clock.monotonicMs() + LEARNED_MS,
      widenings: caller.node.cluster.metaState.widenings,
    };
    if (series?.type !== undefined) entry.types.set(series.measurement, series.type);
    if (series?.refusal !== undefined) entry.unwidened.set(series.measurement, series.refusal);
    const nameBytes = 64 + 2 * (series?.measurement.length ?? 0);
    // A refusal may contain the path of its series.
    const refusalBytes = 192 + 2 * (device.length + nameBytes);
    learned.put(device, entry, 448 + entry.types.size * nameBytes + entry.unwidened.size * refusalBytes);
  }

  /** Finds the values that caused an error, and writes the others. */
  async #recover(devices: readonly DeviceValues[], error: RingtideError, round: number): Promise<void> {
    const { code } = error;
    if (code === "DISK_FULL") return this.#write(this.#withoutTenant(devices, error), round);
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

  /** Defers the rows of the tenant that has no disk space, and returns the other devices. */
  #withoutTenant(devices: readonly DeviceValues[], error: RingtideError): readonly DeviceValues[] {
    const { own, others = [] } = Object.groupBy(devices, ({ device }) =>
      tenantOf(device) === error.details["tenant"] ? "own" : "others",
    );
    if (own === undefined) throw error;
    this.#deferred ??= { error, origins: new Set() };
    for (const { rows } of own) for (const row of rows) this.#deferred.origins.add(this.#batch.origins[row] as number);
    return others;
  }

  /** Records the types that an error reports. Returns true if one was new. */
  #learn(devices: readonly DeviceValues[], error: RingtideError): boolean {
    const { caller } = this.#parts;
    const byDevice = new Map(devices.map((values) => [values.device, values]));
    let isNew = false;
    for (const { path, want } of refusedSeries(error)) {
      if (want === undefined) continue;
      const { device, measurement } = splitSeries(path);
      const type = seriesTypeNamed(want);
      if (byDevice.get(device)?.judge(measurement, type) === true) isNew = true;
      if (caller.node.cluster.data.localSchemaOf(device)?.find(device, measurement) !== undefined) continue;
      // Any MQTT value fits a text series, so the learned type would recreate a series that was deleted for that type.
      if (this.#batch.messages !== undefined && storedType(type) === DataType.TEXT) continue;
      this.#remember(device, { measurement, type });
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

/** A text has at least as many bytes as UTF-16 units, so this is still an upper bound. */
function plainBytesOf(batch: ParsedRows, row: number): number {
  const device = batch.devices[row] as string;
  return plainRowBytes({ device, layout: batch.layouts[row] as Layout, textUnits: batch.textBytesOf(row) });
}

export function timeProblem(batch: ParsedRows, row: number, config: Config): Reason | undefined {
  const time = batch.timeOf(row);
  if (time <= LAST_TICKS[config.timestampPrecision] || config.allowTimesAfter9999) return undefined;
  const message = `${batch.devices[row]}: time ${time} is beyond the year 9999 at the precision ${config.timestampPrecision}`;
  return { code: "TIME_OUT_OF_RANGE", message };
}

/** Returns an error that is about some of the values, or about one tenant. Throws any other, which fails the whole write. */
export function lasting(thrown: unknown): RingtideError {
  const error = asRingtideError(thrown);
  // If another group has taken its part, the refusal is the cause of OUTCOME_UNKNOWN.
  for (let cause: unknown = error; cause instanceof RingtideError; cause = cause.cause)
    if (cause.code === "DISK_FULL" && cause.details["tenant"] !== undefined) return cause;
  if (isTransient(error) || (error.spec.judges === undefined && error.code !== "NO_PERMISSION")) throw error;
  return error;
}
