import type { GroupNumber } from "@ringtide/common";
import type { MemoryBudget } from "../budget.ts";
import { batchBytes } from "../columns.ts";
import type {
  DevicePart,
  DeviceRows,
  DeviceSeries,
  DevicesMessage,
  MergedRun,
  ResolvedSeries,
  RowsMessage,
  Source,
} from "../model.ts";
import { type KeyedSource, mergeSorted, nextOf, refilled } from "../operators/merge.ts";
import { byDevice, type MatchedSeries } from "../series.ts";
import type { GroupReply, QueryRun } from "./reply.ts";

/** Returns the selected devices of all groups, in path order. */
export async function mergeDevices(
  { pacer, budget }: QueryRun,
  replies: readonly GroupReply[],
): Promise<readonly DeviceRows[]> {
  const ofReplies: DeviceOfGroup[][] = [];
  for (const reply of replies) {
    const rows = new RowsByDevice(reply, budget);
    const parts = await byDevice(pacer, reply.series);
    ofReplies.push(parts.map((part, ordinal) => new DeviceOfGroup(part, rows, ordinal)));
  }
  return await mergeSorted(ofReplies, ({ device }) => device, pacer);
}

/** Returns at most one matching series for each pattern. */
export async function foundBy(
  { pacer }: QueryRun,
  { patterns }: Source,
  devices: readonly DeviceSeries[],
): Promise<MatchedSeries> {
  const found = patterns.map((): ResolvedSeries[] => []);
  for (const { series } of devices) {
    if (pacer.isDue) await pacer.pace();
    for (const one of series) for (const at of one.patterns) if (found[at]?.length === 0) found[at].push(one);
  }
  return found;
}

class DeviceOfGroup implements DeviceRows {
  readonly device: string;
  readonly series: readonly ResolvedSeries[];
  readonly #rows: RowsByDevice;
  readonly #ordinal: number;

  constructor({ device, series }: DeviceSeries, rows: RowsByDevice, ordinal: number) {
    this.device = device;
    this.series = series;
    this.#rows = rows;
    this.#ordinal = ordinal;
  }

  get group(): GroupNumber {
    return this.#rows.group;
  }

  next(): Promise<RowsMessage | undefined> {
    return this.#rows.next(this.#ordinal);
  }
}

/** Splits one group's rows by device. It buffers the rows of devices that come later in the result. */
class RowsByDevice {
  readonly #reply: GroupReply;
  readonly #budget: MemoryBudget;
  readonly #buffered = new Map<number, RowsMessage[]>();

  constructor(reply: GroupReply, budget: MemoryBudget) {
    this.#reply = reply;
    this.#budget = budget;
  }

  get group(): GroupNumber {
    return this.#reply.group;
  }

  /** Returns the next rows of the device with this index in the reply. */
  async next(device: number): Promise<RowsMessage | undefined> {
    const buffered = this.#buffered.get(device)?.shift();
    if (buffered !== undefined) {
      this.#budget.release(batchBytes(buffered.batch));
      return buffered;
    }
    for (;;) {
      const rows = await this.#reply.peekRows();
      // The group sends its devices in index order.
      if (rows === undefined || rows.device > device) return undefined;
      await this.#reply.nextRows();
      if (rows.device === device) return rows;
      this.#budget.reserve(batchBytes(rows.batch));
      const others = this.#buffered.get(rows.device);
      if (others === undefined) this.#buffered.set(rows.device, [rows]);
      else others.push(rows);
    }
  }
}

/** The current message of one group, and how many of its runs were taken. */
class Cursor implements KeyedSource {
  readonly #reply: GroupReply;
  #message: DevicesMessage | undefined;
  #taken = 0;

  constructor(reply: GroupReply) {
    this.#reply = reply;
  }

  get next(): string | undefined {
    return this.#message?.runs[this.#taken]?.device;
  }

  async refill(): Promise<void> {
    while (this.next === undefined) {
      this.#message = await this.#reply.nextDevices();
      this.#taken = 0;
      if (this.#message === undefined) return;
    }
  }

  take(): MergedRun {
    const { runs, parts } = this.#message as DevicesMessage;
    const { device, part, from, rows } = runs[this.#taken++] as DevicesMessage["runs"][number];
    return { group: this.#reply.group, device, part: parts[part] as DevicePart, from, rows };
  }
}

/** Merges the devices of all groups into path order. It holds one message per group. */
export async function* mergeRuns(replies: readonly GroupReply[]): AsyncGenerator<readonly MergedRun[]> {
  for await (const open of refilled(replies.map((reply) => new Cursor(reply)))) {
    const runs: MergedRun[] = [];
    for (let cursor = nextOf(open); cursor !== undefined; cursor = nextOf(open)) runs.push(cursor.take());
    yield runs;
  }
}
