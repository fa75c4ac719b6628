import { allEnded, type Deadline, hasCode, slotOf } from "@ringtide/common";
import { type DeletedPart, loggedBytes, partsWithin, type TimeRange, timeRangeOf } from "@ringtide/engine";
import { openBlock } from "@ringtide/tsfile";
import { RequestKind } from "../base/request.ts";
import { encodeRestore, type RestoreReport, type RestoreRules } from "../data/restore-request.ts";
import type { MatchedSeries } from "./matched-series.ts";
import type { TrashCallsParts } from "./trash-calls.ts";

export interface RestoreWriterOptions extends Pick<TrashCallsParts, "options" | "metaState" | "coordinator"> {
  readonly rules: RestoreRules;
  readonly matched: MatchedSeries;
  readonly signal: AbortSignal;
  /** May reject to prevent the write. */
  readonly beforeWrite: (bytes: number) => Promise<void>;
  readonly onReport: (report: RestoreReport) => void;
}

/** The limits of one request, which keep its work on the leader far below the write timeout. */
const MAX_BYTES = 1024 * 1024;
const MAX_DECODED_BYTES = 8 * 1024 * 1024;
const MAX_PARTS = 1000;

/** Sends deleted rows to the leaders that own their devices now, one batch after another. */
export class RestoreWriter {
  readonly #options: RestoreWriterOptions;
  readonly #maxBytes: number;
  #parts: DeletedPart[] = [];
  readonly #ranges = new Map<string, (TimeRange & { readonly index: number })[]>();
  #bytes = 0;
  #decodedBytes = 0;

  constructor(options: RestoreWriterOptions) {
    this.#options = options;
    // A character of a path may take three bytes.
    this.#maxBytes = Math.min(MAX_BYTES, options.options.maxEntryBytes / 4);
  }

  /** Of two values for one point, the one that is added first wins. */
  async add(parts: readonly DeletedPart[]): Promise<void> {
    for (const whole of parts)
      for (const part of partsWithin(whole, this.#maxBytes)) {
        const bytes = loggedBytes(part);
        const isFull = this.#parts.length >= MAX_PARTS || this.#decodedBytes >= MAX_DECODED_BYTES;
        if (isFull || this.#bytes + bytes > this.#maxBytes || this.#overlapsBatch(part)) await this.flush();
        if (this.#parts.at(-1)?.device !== part.device) this.#bytes += this.#options.matched.bytesOf(part.device);
        this.#parts.push(part);
        this.#bytes += bytes;
        if (part.block === undefined) continue;
        this.#decodedBytes += openBlock(part.block).decodedBytes;
        const ranges = this.#ranges.get(part.device) ?? [];
        ranges.push({ ...timeRangeOf(part.block), index: part.index });
        this.#ranges.set(part.device, ranges);
      }
  }

  #overlapsBatch({ device, index, block }: DeletedPart): boolean {
    const ranges = this.#ranges.get(device);
    if (ranges === undefined || block === undefined) return false;
    const { from, to } = timeRangeOf(block);
    return ranges.some((other) => other.index !== index && other.from <= to && other.to >= from);
  }

  async flush(): Promise<void> {
    if (this.#parts.length === 0) return;
    await this.#options.beforeWrite(this.#bytes);
    await this.#send(this.#parts, this.#options.coordinator.writeDeadline());
    this.#parts = [];
    this.#ranges.clear();
    this.#bytes = 0;
    this.#decodedBytes = 0;
  }

  async #send(all: readonly DeletedPart[], deadline: Deadline): Promise<void> {
    const { metaState, coordinator, rules, matched, signal, onReport } = this.#options;
    const { table, formation } = metaState;
    const byGroup = Map.groupBy(all, ({ device }) => table.groupOfSlot(slotOf(device, formation.slotStrategy)));
    const writes = Array.from(byGroup, async ([group, parts]) => {
      const devices = new Set(parts.map(({ device }) => device));
      const matches = Array.from(devices).flatMap((device) => matched.of(device));
      const payload = encodeRestore({ ...rules, epoch: table.plan(group)?.epoch ?? 0, parts, matches });
      try {
        const how = { kind: RequestKind.RESTORE, isOnce: true, waitsForRoom: true, deadline };
        const { report = "" } = await coordinator.write(group, undefined, () => payload, how);
        onReport(JSON.parse(report) as RestoreReport);
      } catch (error) {
        if (!hasCode(error, "SLOT_NOT_OWNED") || deadline.isOver) throw error;
        await coordinator.otherTable(table, deadline, signal);
        await this.#send(parts, deadline);
      }
    });
    await allEnded(writes);
  }
}
