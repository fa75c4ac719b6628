import { type Clock, type Net, type Random, sleep } from "@ringtide/common";
import { Network, Scheduler, SimClock, SimNet } from "@ringtide/testkit";
import { SEED, SeededRandom } from "@ringtide/testkit/testing";
import { onTestFinished } from "vitest";

export interface VirtualPorts {
  readonly net: Net;
  readonly clock: Clock;
  readonly random: Random;
}

const UNTIL_LIMIT_MS = 60_000;

/**
 * A simulated network and clock for a session and its fake nodes, until the test ends. Time jumps to the next timer
 * whenever the test waits, so timeouts are exact and cost no real time.
 */
export function virtualPorts(): VirtualPorts {
  const scheduler = new Scheduler();
  const owner = scheduler.owner("test");
  const clock = new SimClock(scheduler, owner);
  const random = new SeededRandom(SEED);
  const net = new SimNet(new Network(scheduler, random.fork()), owner, clock, "127.0.0.1");
  onTestFinished(
    scheduler.pump((error) => {
      throw error;
    }),
  );
  return { net, clock, random };
}

/** Lets virtual time pass until the condition holds. */
export async function runUntil(clock: Clock, what: string, holds: () => boolean): Promise<void> {
  for (let waitedMs = 0; !holds(); waitedMs++) {
    if (waitedMs > UNTIL_LIMIT_MS) throw new Error(`not within ${UNTIL_LIMIT_MS} virtual ms: ${what}`);
    await sleep(clock, 1);
  }
}
