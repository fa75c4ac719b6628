import { killNode, restartNode } from "@ringtide/cli";
import { connect, type Session, tabletFromArrays } from "@ringtide/client";
import { asRingtideError } from "@ringtide/common";
import { amount } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { caughtUp, endTestCluster, rpcAddresses, startTestCluster } from "../support/cluster.ts";

const KILLS = amount(2, 50);
const DEVICES = ["d1", "d2", "d3"];
const ROWS = 100_000;
const POINTS = DEVICES.length * ROWS;
/** If a statement finishes before the kill, it is retried with an earlier kill. */
const MAX_ATTEMPTS = 5;

const copyTo = (target: string) => `SELECT v * 3, t INTO ${target}.::(v, t) FROM root.source.* ALIGN BY DEVICE`;

async function writeSource(session: Session): Promise<void> {
  const times = Array.from({ length: ROWS }, (_, row) => row * 7);
  for (const [number, device] of DEVICES.entries()) {
    const columns = [
      { name: "v", type: "DOUBLE" as const, values: times.map((time) => Math.sin(time + number)) },
      { name: "t", type: "TEXT" as const, values: times.map((time) => (time % 3 === 0 ? null : `row ${time}`)) },
    ];
    await session.insert(tabletFromArrays({ device: `root.source.${device}`, times, columns }));
  }
}

/** Returns every row of the target as a string. */
async function rowsOf(session: Session, target: string): Promise<readonly string[]> {
  const rows: string[] = [];
  for await (const { time, values } of await session.execute(`SELECT v, t FROM ${target}.* ALIGN BY DEVICE`))
    rows.push(`${time} ${values.join(" ").slice(target.length)}`);
  return rows;
}

async function pointsOf(session: Session, target: string): Promise<number> {
  const [row] = await (await session.execute(`SELECT count(v) FROM ${target}.*`)).toArray();
  return (row?.values ?? []).reduce<number>((sum, count) => sum + Number(count), 0);
}

it("a killed and retried SELECT INTO writes the same rows as a clean run", { timeout: 3_600_000 }, async () => {
  let state = await startTestCluster();
  onTestFinished(() => endTestCluster(state));
  const addresses = rpcAddresses(state);
  const session = await connect({ addresses });
  onTestFinished(() => session.close());
  await writeSource(session);
  await session.execute(copyTo("root.whole"));
  const expected = await rowsOf(session, "root.whole");
  expect(expected).toHaveLength(POINTS);

  /** Kills a node once the target has `points` points. Returns false if the statement finished first. */
  const killAt = async (target: string, points: number, kill: number): Promise<boolean> => {
    // Usually the coordinator of the statement is killed; every fourth time, a node that only holds replicas.
    const [runs, dies] = [kill % 3, (kill + (kill % 4 === 3 ? 1 : 0)) % 3];
    const asker = await connect({ addresses: [addresses[runs] ?? ""] });
    const gone = new AbortController();
    let outcome: string | undefined;
    const statement = asker.execute(copyTo(target), { signal: gone.signal }).then(
      () => (outcome = "done"),
      (error: unknown) => (outcome = asRingtideError(error).code),
    );
    while (outcome === undefined && (await pointsOf(session, target)) < points);
    const isInTime = outcome === undefined;
    if (isInTime) {
      // The client must not retry the statement, because the test inspects the state that the kill leaves.
      await killNode(state.directory, dies + 1);
      if (runs === dies) gone.abort();
      await statement;
      state = await restartNode(state.directory, dies + 1);
      await caughtUp(addresses);
    }
    await asker.close();
    return isInTime;
  };

  const left: number[] = [];
  for (let kill = 0; kill < KILLS; kill++) {
    const target = `root.copy${kill}`;
    let points = Math.ceil((POINTS * 0.9 * kill) / KILLS) + 1;
    for (let attempt = 1; !(await killAt(target, points, kill)); attempt++, points >>>= 1) {
      expect(attempt, "attempts to kill in time").toBeLessThan(MAX_ATTEMPTS);
      await session.execute(`DELETE DATABASE ${target}`);
    }
    left.push(await pointsOf(session, target));
    await session.execute(copyTo(target));
    const rows = await rowsOf(session, target);
    expect({ rows: rows.length, other: rows.find((row, at) => row !== expected[at]) }).toEqual({ rows: POINTS });
    await session.execute(`DELETE DATABASE ${target}`);
  }
  console.log(`${KILLS} kills; of ${POINTS} rows, the targets had before the repeat: ${left.join(", ")}`);
  expect(left.some((points) => points < POINTS)).toBe(true);
});
