import { abortWith, asRingtideError, groupName, hasCode, RingtideError, sleep } from "@ringtide/common";
import { RangeReader, readExpiredRows } from "@ringtide/engine";
import type { ExportTask, RowsCall } from "@ringtide/proto";
import { knownEncoderVersion } from "@ringtide/tsfile";
import type { Entry } from "../packs.ts";
import { type CollectorPorts, type LocalNode, linksIn } from "./local-node.ts";
import { linkAll } from "./own-links.ts";
import { slotBatchOf } from "./slot-batch.ts";

const LOOK_EVERY_MS = 1000;
/** Renews the node's hard links every minute, because it releases them after 10 minutes without a request. */
const LOOKS_FOR_A_CALL = 60;

/** Hard-links the files of a change range, reads one slot batch from them, and releases them. */
export class RangeStream {
  readonly #ports: CollectorPorts;
  readonly #node: LocalNode;
  readonly #call: RowsCall;
  readonly #name: string;
  readonly #ending = new AbortController();

  /** `name` must be unique among the streams. */
  constructor(ports: CollectorPorts, node: LocalNode, call: RowsCall, name: string) {
    this.#ports = ports;
    this.#node = node;
    this.#call = call;
    this.#name = name;
  }

  async *entries(task: ExportTask, signal: AbortSignal): AsyncGenerator<Entry> {
    const { disk, clock } = this.#ports;
    const { calls, directories } = this.#node;
    const { group, epoch } = this.#call;
    const leave = abortWith(this.#ending, signal);
    let watching: Promise<void> | undefined;
    let ownLinks: string | undefined;
    try {
      const { directory, otherDirectory } = await this.#link();
      if (directories.links !== undefined) {
        ownLinks = `${otherDirectory === undefined ? directories.links : linksIn(otherDirectory)}/${this.#name}`;
        await linkAll(disk, directory, ownLinks);
      }
      watching = this.#watch(directory, ownLinks);
      const source = await calls.greetSurely();
      const range = { ...source, disk, clock, group, directory: ownLinks ?? directory };
      const reader = await RangeReader.open(range);
      const expiredRows = (takes: (device: string) => boolean) =>
        readExpiredRows({
          ...range,
          encoderVersion: knownEncoderVersion(source.encoderVersion),
          takes,
          deletions: reader.visibleDeletions(),
        });
      if (reader.epoch !== epoch) throw new RingtideError("SOURCE_SPLIT", `${groupName(group)} has split`);
      for await (const entry of slotBatchOf(reader, this.#call, task, source, expiredRows)) {
        this.#ending.signal.throwIfAborted();
        if (entry.kind === "end" && entry.isLast) await calls.unlink(group, this.#copy);
        yield entry;
      }
    } catch (error) {
      this.#ending.signal.throwIfAborted();
      await this.#tellOfDamage(error);
      throw error;
    } finally {
      leave();
      this.#ending.abort();
      await watching;
      if (ownLinks !== undefined) await disk.removeDir(ownLinks);
    }
  }

  get #copy(): string {
    return `export-${this.#call.feed}`;
  }

  #link(damaged?: string) {
    const { feed, group, end } = this.#call;
    return this.#node.calls.link({ feed, group, end, centre: this.#copy, ...(damaged !== undefined && { damaged }) });
  }

  /** Reports a damaged file. The node then fetches an intact copy, and rejects link requests until it has one. */
  async #tellOfDamage(error: unknown): Promise<void> {
    const path = hasCode(error, "DISK_CORRUPT") ? error.details["path"] : undefined;
    if (typeof path === "string") await this.#link(path.slice(path.lastIndexOf("/") + 1));
  }

  /** Ends the stream if the node releases its hard links, as on a full disk: ours would keep the space in use. */
  async #watch(nodeLinks: string, ownLinks: string | undefined): Promise<void> {
    const { disk, clock } = this.#ports;
    try {
      for (let looks = 1; ; looks++) {
        await sleep(clock, LOOK_EVERY_MS, this.#ending.signal);
        if ((await disk.stat(nodeLinks)) === undefined)
          throw new RingtideError(
            "NO_CHECKPOINT",
            "the node released the hard links of the range; it will be read again",
          );
        if (looks % LOOKS_FOR_A_CALL === 0) await this.#link();
      }
    } catch (error) {
      this.#ending.abort(asRingtideError(error));
      if (ownLinks !== undefined) await disk.removeDir(ownLinks);
    }
  }
}
