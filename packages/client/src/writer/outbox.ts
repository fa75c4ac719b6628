import { asRingtideError, type Deferred, deferred, RingtideError, splitPath } from "@ringtide/common";
import { SeriesType, type SeriesTypeName } from "@ringtide/tsfile";
import type { Tablet } from "../tablet.ts";
import { dateOf, type Precision } from "../time.ts";
import { addRow, type DeviceFacts, type DeviceRows, type Values } from "./device-rows.ts";

/*
 * The way of a writer's rows to the cluster, from the top down:
 * - `Outbox` keeps the rows of all devices, and decides when they are sent.
 * - `DeviceQueue` keeps the rows of one device in order.
 * - `deliver` sends rows, and finds out which of them to blame for a refusal.
 */

/**
 * Limits for requests under way and for devices in a request. They let other rows gather meanwhile, and keep encoding
 * from holding up the program.
 */
const MAX_DELIVERIES = 8;
const MAX_DEVICES_TOGETHER = 1000;
/** Number of devices whose types are remembered while they have no rows. */
const MAX_IDLE_DEVICES = 100_000;

export interface OutboxOptions extends QueueSettings {
  readonly delivery: DeliveryPorts;
  /** Called when some rows are settled and their memory is free. */
  readonly onSettled: () => void;
}

/** All unsettled rows of a writer, by device. */
export class Outbox {
  readonly #options: OutboxOptions;
  readonly #queues = new Map<string, DeviceQueue>();
  /** Queues whose rows are still gathering. */
  readonly #gathering = new Set<DeviceQueue>();
  /** Queues whose rows are sent as soon as possible. */
  readonly #due = new Set<DeviceQueue>();
  readonly #unsettled = new Map<DeviceRows, Deferred<void>>();
  #deliveries = 0;
  /** Number and memory of the rows that are not settled. */
  rows = 0;
  bytes = 0;
  /** The part of these that came since the last send. */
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
      if (splitPath(device).length < 2) return new RingtideError("PATH_INVALID", "'root' alone is no device");
    } catch (error) {
      return asRingtideError(error);
    }
    const queue = new DeviceQueue(device, this.#options);
    this.#queues.set(device, queue);
    return queue;
  }

  /** Sends all gathered rows as soon as possible. */
  send(): void {
    for (const queue of this.#gathering) this.#due.add(queue);
    this.#gathering.clear();
    this.gatheredRows = 0;
    this.gatheredBytes = 0;
    this.#ship();
  }

  /** Resolves when all rows that are here now are settled. */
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
      // Moves to the end, so that every device gets its turn.
      this.#due.delete(queue);
      if (rows === undefined) continue;
      if (!queue.isEmpty) this.#due.add(queue);
      shipments.push({ queue, rows });
      bytes += rows.usedBytes;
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
    if (queue.isEmpty && !queue.isBusy && this.#queues.size > MAX_IDLE_DEVICES) this.#queues.delete(queue.device);
  }
}

/** Settings that all devices of a writer share. */
interface QueueSettings {
  /** Types given by the caller, by the name of a series or by its full path. */
  readonly types: ReadonlyMap<string, SeriesType>;
  readonly maxTextBytes: number;
  readonly precision: Precision;
  /** Memory of rows that are sent together. */
  readonly maxBytes: number;
}

/**
 * Unsent rows of one device. Only one request at a time has rows of the device. So rows arrive in the order in which
 * they were written, and the later of two rows with the same time wins.
 */
class DeviceQueue implements DeviceFacts {
  readonly device: string;
  readonly #settings: QueueSettings;
  /** Types learnt from the cluster. */
  readonly #known = new Map<string, SeriesType>();
  readonly #waiting: DeviceRows[] = [];
  /** True while some of its rows are being sent. */
  isBusy = false;
  expectedRows = 0;

  constructor(device: string, settings: QueueSettings) {
    this.device = device;
    this.#settings = settings;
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

  /** The type that the caller has given. A series of another type refuses the values. */
  declaredType(name: string): SeriesType | undefined {
    const { types } = this.#settings;
    return types.size === 0 ? undefined : (types.get(`${this.device}.${name}`) ?? types.get(name));
  }

  typeOf(name: string): SeriesType | undefined {
    return this.declaredType(name) ?? this.#known.get(name);
  }

  learn(name: string, type: SeriesType): void {
    this.#known.set(name, type);
  }

  /**
   * Adds a row. Returns the rows that it is sent with, or the error if it can never be written, or undefined if it has
   * no values.
   */
  add(time: number | bigint, values: Values): DeviceRows | RingtideError | undefined {
    return addRow(this.#waiting, this, this.#settings.maxBytes, time, values);
  }

  /** Takes out the rows to send next, if there are any. */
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
  readonly acknowledged: (count: number) => void;
  /** Called for rows that were not written, or may not have been. The error says which. */
  readonly failed: (rows: DeviceRows, numbers: readonly number[], error: RingtideError) => void;
}

/** Each round may learn the type of one value. A row has fewer values than this. */
const MAX_ROUNDS = 5000;

/**
 * Sends rows until each is acknowledged or has failed. Never rejects.
 *
 * Refused rows do not keep back others: the rows of other devices, and the innocent rows of the same device, are sent
 * again without them. `mayBeThere` says that an earlier request may have written the rows.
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
  for (const { queue, rows } of shipments) {
    for (const { name, type } of rows.columns) queue.learn(name, type);
    ports.acknowledged(rows.rows);
  }
}

/**
 * True when some groups wrote their rows and others could not, perhaps only for a moment. A device lies in one group,
 * so sending each device alone gives a clear answer.
 */
function isInPart({ code, details }: RingtideError): boolean {
  return code === "OUTCOME_UNKNOWN" && (details["lastCode"] ?? code) === code;
}

/** The last request wrote nothing, but an earlier one may have written the rows. */
function withOpenOutcome(error: RingtideError): RingtideError {
  if (!error.spec.outcomeKnown) return error;
  const message = `an earlier request may have written the rows, and sending them again failed: ${error.message}`;
  return new RingtideError("OUTCOME_UNKNOWN", message, { details: { lastCode: error.code } });
}

function allOf({ rows }: DeviceRows): number[] {
  return Array.from({ length: rows }, (_, i) => i);
}

/**
 * Sends the rows of one device again after a refusal, without those to blame. The device lies in one group, so none of
 * its rows was written. The parts are sent one after the other, in their old order.
 */
async function deliverRest({ queue, rows }: Shipment, error: RingtideError, ports: DeliveryPorts, round: number) {
  const isTooLarge = error.code === "TABLET_TOO_LARGE" && rows.rows > 1;
  const hasLearnt = learn(queue, rows, error);
  const refused = isTooLarge || hasLearnt ? [] : refusedRows(queue, rows, error);
  if (refused.length > 0) ports.failed(rows, refused, error);
  const isRefused = new Set(refused);
  // Split by rows, not by bytes: a single row that is too large then ends up alone.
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

/** Remembers the type that the cluster names for a series, unless the caller has given a type. */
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
 * The rows to blame: those with a value for the series that the error names, or with a time that the cluster refuses.
 * If there are none, all rows.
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

/** True for times beyond the year 9999. Nodes refuse them by default. */
function isLate(time: number | bigint, precision: Precision): boolean {
  try {
    return time > 0 && dateOf(time, precision).getUTCFullYear() > 9999;
  } catch {
    return true;
  }
}
