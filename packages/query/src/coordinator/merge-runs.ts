import type { DevicePart, DevicesMessage, MergedRun } from "../model.ts";
import { type KeyedSource, nextOf, refilled } from "../operators/merge.ts";
import type { GroupReply } from "./reply.ts";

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
