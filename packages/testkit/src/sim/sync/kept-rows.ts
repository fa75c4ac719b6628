import { asRingtideError, sleep } from "@ringtide/common";
import type { BesidesOptions } from "../besides.ts";

const STORAGE_GROUP = "root.brief";
const TTL_MS = 10_000;
const THINK_MS = 500;
/** Expired rows are deleted once they make up half of a file. */
const ROWS = 40;
/** Once everything is sent, the source deletes expired rows within this time, and sync would pass that on. */
const EXPIRY_MS = 25_000;

/** Writes rows that soon expire in the source cluster, and that the target cluster must receive and keep. */
export class KeptRows {
  readonly #acknowledged: number[] = [];
  #nowMs = (): number => 0;
  /** When the target cluster first had all rows. */
  #wholeMs: number | undefined;

  /** Writes until `stop` is aborted. Only acknowledged rows are expected at the target. */
  async write({ session, clock, stop }: BesidesOptions): Promise<void> {
    this.#nowMs = () => clock.monotonicMs();
    let time = Math.floor(clock.wallMs());
    let hasTtl = false;
    while (!stop.aborted) {
      time = Math.max(time + ROWS, Math.floor(clock.wallMs()));
      const times = Array.from({ length: ROWS }, (_, i) => time + i);
      try {
        const rows = times.map((each) => `(${each}, 1)`).join(", ");
        await session.execute(`INSERT INTO ${STORAGE_GROUP}.d(time, v) VALUES ${rows}`);
        this.#acknowledged.push(...times);
        if (!hasTtl) await session.execute(`SET TTL TO ${STORAGE_GROUP} ${TTL_MS}`);
        hasTtl = true;
      } catch (error) {
        asRingtideError(error);
      }
      await sleep(clock, THINK_MS, stop).catch(() => undefined);
    }
  }

  /** Returns undefined once the target cluster has all rows and has kept them past their expiry at the source. */
  async missing({ session }: Pick<BesidesOptions, "session">, targetPath: string): Promise<string | undefined> {
    const rows = await (await session.execute(`SELECT v FROM ${targetPath}.brief.d`)).toArray();
    const missing = this.#acknowledged.length - rows.length;
    if (missing > 0) return `${missing} of ${this.#acknowledged.length} rows with a time to live are missing`;
    this.#wholeMs ??= this.#nowMs();
    return this.#nowMs() - this.#wholeMs < EXPIRY_MS ? "the source may still delete expired rows" : undefined;
  }
}
