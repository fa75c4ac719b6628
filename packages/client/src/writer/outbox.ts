import {
  asRingtideError,
  type Deferred,
  deferred,
  nameOfPlainNode,
  pathWeight,
  RingtideError,
  splitPath,
} from "@ringtide/common";
import { SeriesType, type SeriesTypeName, widensTo } from "@ringtide/tsfile";
import { measurementOf, type Tablet } from "../tablet.ts";
import { dateOf, type Precision } from "../time.ts";
import { addRow, type DeviceFacts, DeviceRows, type Values } from "./device-rows.ts";

/*
 * Sends a writer's rows to the cluster. From the top down:
 * - `Outbox` buffers the rows of all devices, and decides when to send them.
 * - `DeviceQueue` keeps the rows of one device in order.
 * - `deliver` sends rows and, if a request is rejected, finds the rows that caused it.
 * A row is *settled* once it is acknowledged or reported to `onFailure`.
 */

/**
 * Limits on requests in flight and on devices per request. They let further rows accumulate into larger batches, and
 * keep encoding from blocking the application.
 */
const MAX_DELIVERIES = 8;
const MAX_DEVICES_TOGETHER = 1000;
/** Number of devices whose types are remembered while they have no rows. */
const MAX_IDLE_DEVICES = 100_000;

export interface OutboxOptions extends QueueSettings {
  readonly delivery: DeliveryPorts;
  /** Called after rows have settled and their memory is released. */
  readonly onSettled: () => void;
}

/** All unsettled rows of a writer, by device. */
export class Outbox {
  readonly #options: OutboxOptions;
  readonly #queues = new Map<string, DeviceQueue>();
  /** Queues that are still accumulating rows. */
  readonly #gathering = new Set<DeviceQueue>();
  /** Queues whose rows are sent as soon as possible. */
  readonly #due = new Set<DeviceQueue>();
  readonly #unsettled = new Map<DeviceRows, Deferred<void>>();
  #deliveries = 0;
  /** Count and memory of the unsettled rows. */
  rows = 0;
  bytes = 0;
  /** Count and memory of the rows added since the last `send`. */
  gatheredRows = 0;
  gatheredBytes = 0;

  constructor(options: OutboxOptions) {
    this.#options = options;
  }

  /** Adds a row. Returns an error if the row can never be written. */
  add(device: string, time: number | bigint, values: Values): RingtideError | undefined {
    const queue = this.#queues.get(device) ?? this.#open(device);
    if (queue instanceof RingtideError) return queue;
    const rows = queue.add(time, values);
    if (rows === undefined || rows instanceof RingtideError) {
      this.#forgetIdle(queue);
      return rows;
    }
    if (rows.rows === 1) {
      this.#gathering.add(queue);
      this.#unsettled.set(rows, deferred());
    }
    const { bytes, usedBytes, counted } = rows;
    this.bytes += bytes - counted.bytes;
    this.gatheredBytes += usedBytes - counted.usedBytes;
    counted.bytes = bytes;
    counted.usedBytes = usedBytes;
    this.rows++;
    this.gatheredRows++;
    return undefined;
  }

  #open(device: string): DeviceQueue | RingtideError {
    try {
      if (splitPath(device).length < 2) return new RingtideError("PATH_INVALID", "'root' alone is not a device");
    } catch (error) {
      return asRingtideError(error);
    }
    const queue = new DeviceQueue(device, this.#options);
    this.#queues.set(device, queue);
    return queue;
  }

  /** Sends all buffered rows as soon as possible. */
  send(): void {
    for (const queue of this.#gathering) this.#due.add(queue);
    this.#gathering.clear();
    this.gatheredRows = 0;
    this.gatheredBytes = 0;
    this.#ship();
  }

  /** Resolves when all rows added so far are settled. */
  async settled(): Promise<void> {
    await Promise.all(Array.from(this.#unsettled.values(), ({ promise }) => promise));
  }

  #ship(): void {
    let shipments: Shipment[] = [];
    let bytes = 0;
    for (const queue of this.#due) {
      if (this.#deliveries === MAX_DELIVERIES) return;
      if (queue.isBusy) continue;
      const rows = queue.take();
      // Move the queue to the end, so that devices are served round-robin.
      this.#due.delete(queue);
      if (rows === undefined) continue;
      if (!queue.isEmpty) this.#due.add(queue);
      shipments.push({ queue, rows });
      bytes += rows.usedBytes + queue.device.length;
      if (bytes < this.#options.maxBytes && shipments.length < MAX_DEVICES_TOGETHER) continue;
      void this.#deliver(shipments);
      shipments = [];
      bytes = 0;
    }
    if (shipments.length > 0) void this.#deliver(shipments);
  }

  async #deliver(shipments: readonly Shipment[]): Promise<void> {
    this.#deliveries++;
    await deliver(shipments, this.#options.delivery);
    this.#deliveries--;
    for (const { queue, rows } of shipments) {
      this.rows -= rows.rows;
      this.bytes -= rows.counted.bytes;
      this.#unsettled.get(rows)?.resolve();
      this.#unsettled.delete(rows);
      queue.isBusy = false;
      this.#forgetIdle(queue);
    }
    this.#ship();
    this.#options.onSettled();
  }

  #forgetIdle(queue: DeviceQueue): void {
    if (queue.isEmpty && !queue.isBusy && this.#queues.size * pathWeight(queue.device) > MAX_IDLE_DEVICES)
      this.#queues.delete(queue.device);
  }
}

/** Settings that all devices of a writer share. */
interface QueueSettings {
  /** Types declared by the caller, by measurement name or full path. */
  readonly types: ReadonlyMap<string, SeriesType>;
  readonly maxTextBytes: number;
  readonly precision: Precision;
  /** Memory limit for the rows of one request. */
  readonly maxBytes: number;
  readonly widenings: () => number;
}

/**
 * The unsent rows of one device. At most one request with rows of the device is in flight, so rows arrive in the order
 * in which they were written, and the later of two rows with the same time wins.
 */
class DeviceQueue implements DeviceFacts {
  readonly device: string;
  readonly #settings: QueueSettings;
  /** Types learned from the cluster. Undefined for a series that may have been widened since. */
  readonly #known = new Map<string, SeriesType | undefined>();
  #widenings: number;
  readonly #waiting: DeviceRows[] = [];
  /** True while some of its rows are being sent. */
  isBusy = false;
  expectedRows = 0;

  constructor(device: string, settings: QueueSettings) {
    this.device = device;
    this.#settings = settings;
    this.#widenings = settings.widenings();
  }

  get maxTextBytes(): number {
    return this.#settings.maxTextBytes;
  }

  get precision(): Precision {
    return this.#settings.precision;
  }

  get isEmpty(): boolean {
    return this.#waiting.length === 0;
  }

  /** Returns the type that the caller declared. If the existing series has another type, its values are rejected. */
  declaredType(name: string): SeriesType | undefined {
    const { types } = this.#settings;
    if (types.size === 0) return undefined;
    const key = name.startsWith('"') ? nameOfPlainNode(name) : name;
    // A name with needless quotes is another series than the name without them.
    const spellings = measurementOf(key) === name ? [name, key] : [name];
    const paths = spellings.map((spelling) => `${this.device}.${spelling}`);
    return [...paths, ...spellings].map((spelling) => types.get(spelling)).find((type) => type !== undefined);
  }

  typeOf(name: string): SeriesType | undefined {
    return this.declaredType(name) ?? this.#known.get(name);
  }

  learn(name: string, type: SeriesType): void {
    this.#known.set(name, type);
  }

  /** A widened series still accepts its former type, so an acknowledgment must not bring a forgotten type back. */
  noteAccepted(name: string, type: SeriesType): void {
    if (!this.#known.has(name) || !widensTo(type, SeriesType.DOUBLE)) this.learn(name, type);
  }

  /** Adds a row. Returns its batch, an error if the row can never be written, or undefined if it has no values. */
  add(time: number | bigint, values: Values): DeviceRows | RingtideError | undefined {
    this.#forgetFloatsAfterWidening();
    for (;;) {
      const added = addRow(this.#waiting, this, this.#settings.maxBytes, time, values);
      if (!(added instanceof RingtideError && this.#forgetNarrowType(added))) return added;
    }
  }

  /** Returns the measurements whose values the rows round to FLOAT, although the series may be DOUBLE by now. */
  wronglyRounded({ columns }: DeviceRows): readonly string[] {
    this.#forgetFloatsAfterWidening();
    const mayBeDouble = (name: string): boolean => (this.typeOf(name) ?? SeriesType.DOUBLE) === SeriesType.DOUBLE;
    return columns
      .filter((column) => column.type === SeriesType.FLOAT && mayBeDouble(column.name) && column.isRounded)
      .map(({ name }) => name);
  }

  /** FLOAT rounds a fraction instead of rejecting it, so no error reveals that the type is outdated. */
  #forgetFloatsAfterWidening(): void {
    const widenings = this.#settings.widenings();
    if (widenings === this.#widenings) return;
    this.#widenings = widenings;
    for (const [name, type] of this.#known) if (type === SeriesType.FLOAT) this.#known.set(name, undefined);
  }

  /** Lets the cluster decide on a number that a learned type cannot hold. Returns true if it forgot a type. */
  #forgetNarrowType({ code, details }: RingtideError): boolean {
    if (code !== "VALUE_OUT_OF_RANGE") return false;
    const name = String(details["path"]).slice(this.device.length + 1);
    const type = this.#known.get(name);
    if (type === undefined || !widensTo(type, SeriesType.DOUBLE)) return false;
    this.#known.set(name, undefined);
    return true;
  }

  /** Removes and returns the next batch to send, if any. */
  take(): DeviceRows | undefined {
    const rows = this.#waiting.shift();
    this.isBusy = rows !== undefined;
    this.expectedRows = rows?.rows ?? 0;
    return rows;
  }
}

/** Rows of one device that are being sent. */
interface Shipment {
  readonly queue: DeviceQueue;
  readonly rows: DeviceRows;
}

interface DeliveryPorts {
  readonly insert: (tablets: readonly Tablet[]) => Promise<unknown>;
  /** Like `insert`, for rows that have been counted already. */
  readonly overwrite: (tablets: readonly Tablet[]) => Promise<unknown>;
  readonly acknowledged: (count: number) => void;
  /** Called for rows that were not written, or may not have been. The error says which. */
  readonly failed: (rows: DeviceRows, numbers: readonly number[], error: RingtideError) => void;
}

/** Each round can learn the type of one series, and a row has fewer values than this. */
const MAX_ROUNDS = 5000;

/**
 * Sends rows until each is acknowledged or has failed. Never rejects.
 *
 * Rejected rows do not block others: the rows of other devices and the valid rows of the same device are resent without
 * them. `mayBeThere` means that an earlier request may have written the rows.
 */
async function deliver(
  shipments: readonly Shipment[],
  ports: DeliveryPorts,
  round = 0,
  mayBeThere = false,
): Promise<void> {
  try {
    await ports.insert(shipments.map(({ rows }) => rows.tablet()));
  } catch (thrown) {
    const error = asRingtideError(thrown);
    const [first] = shipments;
    const isJudgement = (error.spec.judges !== undefined || error.code === "NO_PERMISSION") && round < MAX_ROUNDS;
    if (shipments.length > 1 && (isJudgement || isInPart(error)))
      await Promise.all(shipments.map((shipment) => deliver([shipment], ports, round, true)));
    else if (first !== undefined && isJudgement) await deliverRest(first, error, ports, round + 1);
    else for (const { rows } of shipments) ports.failed(rows, allOf(rows), mayBeThere ? withOpenOutcome(error) : error);
    return;
  }
  const corrections: Promise<void>[] = [];
  for (const { queue, rows } of shipments) {
    for (const { name, type } of rows.columns) queue.noteAccepted(name, type);
    if (queue.wronglyRounded(rows).length === 0) ports.acknowledged(rows.rows);
    else corrections.push(correctRounding({ queue, rows }, ports));
  }
  if (corrections.length > 0) await Promise.all(corrections);
}

/**
 * Overwrites values that were written as FLOAT with the original numbers, and settles the rows. A series that is still
 * FLOAT rejects the request, so it is not written twice.
 */
async function correctRounding({ queue, rows }: Shipment, ports: DeliveryPorts): Promise<void> {
  let names = queue.wronglyRounded(rows);
  while (names.length > 0) {
    const exact = withColumns({ queue, rows }, names);
    try {
      await ports.overwrite([exact.tablet()]);
      break;
    } catch (thrown) {
      const error = asRingtideError(thrown);
      if (!learn(queue, exact, error)) return ports.failed(rows, allOf(rows), withOpenOutcome(error));
      names = names.filter((name) => error.details["path"] !== `${queue.device}.${name}`);
    }
  }
  ports.acknowledged(rows.rows);
}

/** Copies some numeric columns, with the types that the queue knows now. */
function withColumns({ queue, rows }: Shipment, names: readonly string[]): DeviceRows {
  const columns = rows.columns.filter(({ name }) => names.includes(name));
  const copy = new DeviceRows(queue);
  for (let row = 0; row < rows.rows; row++) {
    const values = Object.fromEntries(columns.map((column) => [column.name, column.valueAt(row)]));
    copy.add(rows.timeAt(row), values);
  }
  return copy;
}

/**
 * True if some groups wrote their rows and others failed, perhaps temporarily. A device belongs to one group, so
 * sending each device separately gives a definite outcome.
 */
function isInPart({ code, details }: RingtideError): boolean {
  return code === "OUTCOME_UNKNOWN" && (details["lastCode"] ?? code) === code;
}

/** Reports OUTCOME_UNKNOWN: the last request wrote nothing, but an earlier one may have written the rows. */
function withOpenOutcome(error: RingtideError): RingtideError {
  if (!error.spec.outcomeKnown) return error;
  const message = `an earlier request may have written the rows, and sending them again failed: ${error.message}`;
  return new RingtideError("OUTCOME_UNKNOWN", message, { details: { lastCode: error.code } });
}

function allOf({ rows }: DeviceRows): number[] {
  return Array.from({ length: rows }, (_, i) => i);
}

/**
 * Resends the rows of one device after a rejection, without the offending ones. The device belongs to one group, so
 * none of its rows was written. The parts are sent one at a time, in their original order.
 */
async function deliverRest({ queue, rows }: Shipment, error: RingtideError, ports: DeliveryPorts, round: number) {
  const isTooLarge = error.code === "TABLET_TOO_LARGE" && rows.rows > 1;
  const hasLearnt = learn(queue, rows, error);
  const refused = isTooLarge || hasLearnt ? [] : refusedRows(queue, rows, error);
  if (refused.length > 0) ports.failed(rows, refused, error);
  const isRefused = new Set(refused);
  // Split by row count, not by bytes, so that a single oversized row ends up alone.
  const half = isTooLarge ? rows.rows / 2 : rows.rows;
  const [rest, secondHalf]: [DeviceRows[], DeviceRows[]] = [[], []];
  for (let i = 0; i < rows.rows; i++) {
    if (isRefused.has(i)) continue;
    const part = i < half ? rest : secondHalf;
    const added = addRow(part, queue, Number.POSITIVE_INFINITY, rows.timeAt(i), rows.valuesAt(i));
    if (added instanceof Error) ports.failed(rows, [i], added);
  }
  for (const part of [...rest, ...secondHalf]) await deliver([{ queue, rows: part }], ports, round);
}

/** Records the series type that the cluster's error reports, unless the caller declared one. */
function learn(queue: DeviceQueue, rows: DeviceRows, { code, details }: RingtideError): boolean {
  const column = rows.columns.find(({ name }) => details["path"] === `${queue.device}.${name}`);
  const want = String(details["meaning"] ?? details["want"]);
  if (code !== "TYPE_MISMATCH" || column === undefined || !Object.hasOwn(SeriesType, want)) return false;
  const type = SeriesType[want as SeriesTypeName];
  if (type === column.type || queue.declaredType(column.name) !== undefined) return false;
  queue.learn(column.name, type);
  return true;
}

/**
 * Returns the offending rows: those with a value for the series that the error names, or with a time that the cluster
 * rejects. If no row matches, returns all.
 */
function refusedRows(queue: DeviceQueue, rows: DeviceRows, { code, details }: RingtideError): number[] {
  const column = rows.columns.find(({ name }) => details["path"] === `${queue.device}.${name}`);
  const all = allOf(rows);
  const refused = all.filter((i) => {
    if (column !== undefined) return column.has(i);
    return code === "TIME_OUT_OF_RANGE" && isLate(rows.timeAt(i), queue.precision);
  });
  return refused.length > 0 ? refused : all;
}

/** True for times after the year 9999, which nodes reject by default. */
function isLate(time: number | bigint, precision: Precision): boolean {
  try {
    return time > 0 && dateOf(time, precision).getUTCFullYear() > 9999;
  } catch {
    return true;
  }
}
