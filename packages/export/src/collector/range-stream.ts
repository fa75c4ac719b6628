import { abortWith, asRingtideError, groupName, hasCode, RingtideError, sleep } from "@ringtide/common";
import { RangeReader } from "@ringtide/engine";
import type { ExportTask, RowsCall } from "@ringtide/proto";
import type { Entry } from "../packs.ts";
import type { CollectorPorts, LocalNode } from "./local-node.ts";
import { linkAll } from "./own-links.ts";
import { slotBatchOf } from "./slot-batch.ts";

const LOOK_EVERY_MS = 1000;
/** The node drops links that nobody has asked for in ten minutes. */
const LOOKS_FOR_A_CALL = 60;

/** Links the files of a range, reads a portion of them, and lets go of them. */
export class RangeStream {
  readonly #ports: CollectorPorts;
  readonly #node: LocalNode;
  readonly #call: RowsCall;
  readonly #directory: string;
  readonly #ending = new AbortController();

  /** `name` is that of no other stream. */
  constructor(ports: CollectorPorts, node: LocalNode, call: RowsCall, name: string) {
    this.#ports = ports;
    this.#node = node;
    this.#call = call;
    this.#directory = `${node.directories.links}/${name}`;
  }

  async *entries(task: ExportTask, signal: AbortSignal): AsyncGenerator<Entry> {
    const { disk, clock } = this.#ports;
    const { calls } = this.#node;
    const { group, epoch } = this.#call;
    const leave = abortWith(this.#ending, signal);
    let watching: Promise<void> | undefined;
    try {
      const { directory } = await this.#link();
      await linkAll(disk, directory, this.#directory);
      watching = this.#watch(directory);
      const source = await calls.greetSurely();
      const reader = await RangeReader.open({ ...source, disk, clock, group, directory: this.#directory });
      if (reader.epoch !== epoch) throw new RingtideError("SOURCE_SPLIT", `${groupName(group)} has split`);
      for await (const entry of slotBatchOf(reader, this.#call, task, source)) {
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
      await disk.removeDir(this.#directory);
    }
  }

  get #copy(): string {
    return `export-${this.#call.feed}`;
  }

  #link(damaged?: string) {
    const { feed, group, end } = this.#call;
    return this.#node.calls.link({ feed, group, end, centre: this.#copy, ...(damaged !== undefined && { damaged }) });
  }

  /** The node then gets a good copy. Until it has that, it refuses links. */
  async #tellOfDamage(error: unknown): Promise<void> {
    const path = hasCode(error, "DISK_CORRUPT") ? error.details["path"] : undefined;
    if (typeof path === "string") await this.#link(path.slice(path.lastIndexOf("/") + 1));
  }

  /** Ends the stream when the node has dropped its links, as it does when its disk gets full: ours would keep the room. */
  async #watch(nodeLinks: string): Promise<void> {
    const { disk, clock } = this.#ports;
    try {
      for (let looks = 1; ; looks++) {
        await sleep(clock, LOOK_EVERY_MS, this.#ending.signal);
        if ((await disk.stat(nodeLinks)) === undefined)
          throw new RingtideError("NO_CHECKPOINT", "the node has dropped the links of the range: it comes again");
        if (looks % LOOKS_FOR_A_CALL === 0) await this.#link();
      }
    } catch (error) {
      this.#ending.abort(asRingtideError(error));
      await disk.removeDir(this.#directory);
    }
  }
}
