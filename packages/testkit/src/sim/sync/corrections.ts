import { asRingtideError, sleep } from "@ringtide/common";
import type { SeededRandom } from "../../random/seeded-random.ts";
import type { WorkloadSession } from "../../workload/points.ts";
import { type BesidesOptions, besides } from "../besides.ts";
import { Violation } from "../checks/violation.ts";

const THINK_MS = 300;
/** These devices span several groups in both clusters. */
const DEVICES = Array.from({ length: 6 }, (_, i) => `marks.d${i}`);
const SENT = 1;
const CORRECTED = 2;

function deviceOf(time: number): string {
  return DEVICES[time % DEVICES.length] as string;
}

/** Changes or deletes points in the target cluster after they have arrived. Resent data must not undo that. */
export class Corrections {
  /** The value that the target cluster should have at each corrected time. */
  readonly #expected = new Map<number, number | undefined>();

  /** Writes each point once, in the source cluster. */
  async write(options: BesidesOptions): Promise<void> {
    for (let time = 1; !options.stop.aborted; time++) {
      await besides(options, `INSERT INTO root.${deviceOf(time)}(time, v) VALUES (${time}, ${SENT})`);
      await sleep(options.clock, THINK_MS, options.stop).catch(() => undefined);
    }
  }

  /** Corrects points in the target cluster. */
  async correct({ session, clock, random, stop }: BesidesOptions, targetPath: string): Promise<void> {
    while (!stop.aborted) {
      await this.#correctOne(session, random, `${targetPath}.${random.pick(DEVICES)}`).catch((error: unknown) =>
        asRingtideError(error),
      );
      await sleep(clock, THINK_MS, stop).catch(() => undefined);
    }
  }

  async #correctOne(session: WorkloadSession, random: SeededRandom, device: string): Promise<void> {
    const times = (await timesOf(session, device, SENT)).filter((time) => !this.#expected.has(time));
    if (times.length === 0) return;
    const time = random.pick(times);
    if (random.chance(0.5)) {
      await session.execute(`INSERT INTO ${device}(time, v) VALUES (${time}, ${CORRECTED})`);
      this.#expected.set(time, CORRECTED);
    } else {
      await session.execute(`DELETE FROM ${device}.v WHERE time = ${time}`);
      this.#expected.set(time, undefined);
    }
  }

  async check({ session }: Pick<BesidesOptions, "session">, targetPath: string): Promise<void> {
    if (this.#expected.size === 0) return;
    const sent: number[] = [];
    for (const device of new Set(this.#expected.keys().map(deviceOf)))
      sent.push(...(await timesOf(session, `${targetPath}.${device}`, SENT)));
    const undone = sent.filter((time) => this.#expected.has(time));
    if (undone.length > 0)
      throw new Violation("corrections at the target are kept", `the points at ${undone} are as they were sent`);
  }

  get count(): number {
    return this.#expected.size;
  }
}

async function timesOf(session: WorkloadSession, device: string, value: number): Promise<readonly number[]> {
  const rows = await (await session.execute(`SELECT v FROM ${device} WHERE v = ${value}`)).toArray();
  return rows.map((row) => Number((row as unknown as { readonly time: bigint }).time));
}
