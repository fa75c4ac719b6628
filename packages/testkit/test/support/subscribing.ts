import { type Change, type ChangeBatch, type Session, type SubscribeOptions, tabletFromArrays } from "@ringtide/client";
import { assert } from "@ringtide/common";
import { backingUp } from "../../../../test/support/backing-up.ts";
import type { SimClusterOptions } from "../../src/index.ts";
import { RECOVERY_LIMIT_MS, untilNewestVersion } from "../../src/sim/plain-cluster.ts";

/** A line for each row, and for each device of a deletion or gap. */
export function linesOf(changes: readonly Change[]): string[] {
  return changes.flatMap((change) => {
    if (change.kind === "rows")
      return change.rows.map(({ device, time, values }) => [device, time, ...values].join(" "));
    const what = change.kind === "gap" ? `gap ${change.cause}` : `delete ${change.measurements}`;
    return (change.devices ?? ["all"]).map((device) => `${what} ${device}`);
  });
}

/** A simulated cluster in which root has the subscription `s` on `root.p.**`. */
export async function subscribing(options: Partial<SimClusterOptions> = {}) {
  const at = await backingUp({ nodes: 1, ...options });
  const { cluster, during } = at;
  await untilNewestVersion(cluster, RECOVERY_LIMIT_MS);
  await at.sql("CREATE DATABASE root.p", "CREATE SUBSCRIPTION s ON root.p.**");
  const open = async (as = {}, of = cluster): Promise<Session> => (await during(of.connect(as))).session;
  const session = await open();
  /** Acknowledges all batches. */
  const batches = (how: SubscribeOptions = {}, name = "s", by = session): Promise<ChangeBatch[]> =>
    during(Array.fromAsync(by.subscribe(name, { endsWhenCaughtUp: true, ...how })));
  return {
    ...at,
    session,
    open,
    batches,
    drain: async (...args: Parameters<typeof batches>): Promise<string[]> =>
      linesOf((await batches(...args)).flatMap(({ changes }) => changes)),
    /** Does not acknowledge the batch. */
    oneBatch: async (how: SubscribeOptions = {}): Promise<ChangeBatch> => {
      const { value } = await during(session.subscribe("s", how).next());
      assert(value !== undefined, "the session is open");
      return value;
    },
    /** Writes `count` consecutive rows, whose values are their numbers. */
    writeRows: async (device: string, firstTime: number, count: number): Promise<void> => {
      const values = Array.from({ length: count }, (_, row) => row);
      const times = values.map((row) => firstTime + row);
      await during(
        session.insert(tabletFromArrays({ device, times, columns: [{ name: "v", type: "INT32", values }] })),
      );
    },
    /** Lets time pass on a single node, without simulating its ticks. */
    skip: async (ms: number): Promise<void> => {
      const node = cluster.node(0);
      node.pause();
      node.machine.setClockRate(ms / 1000);
      await cluster.run(1000);
      node.machine.setClockRate(1);
      node.resume();
      await cluster.run(5000);
    },
  };
}
