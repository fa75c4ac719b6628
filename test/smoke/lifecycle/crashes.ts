import { addressOf, type LocalNode } from "@ringtide/cli";
import { type HoldersReport, operate } from "@ringtide/client";
import { asRingtideError } from "@ringtide/common";
import { eventually } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import type { LocalCluster } from "../../support/local-cluster.ts";
import { isAlive } from "../../support/scripts.ts";
import { Load } from "../support/load.ts";

/** The timeout of a read that is expected to fail because no majority is available. */
const READ_TIMEOUT_MS = 500;

async function killAtOnce(nodes: readonly LocalNode[]): Promise<void> {
  for (const { pid } of nodes) process.kill(pid, "SIGKILL");
  await eventually("the nodes have exited", () => !nodes.some(({ pid }) => isAlive(pid)));
}

export function crashScenarios(cluster: LocalCluster): void {
  async function leaderOf(device: string): Promise<number> {
    let leader = 0;
    await eventually(`the group of ${device} has a leader`, async () => {
      const { groups } = await operate<HoldersReport>(addressOf(cluster.node(1).rpc), { do: "holders", path: device });
      leader = groups[0]?.leader ?? 0;
      return leader !== 0;
    });
    return leader;
  }

  it("of a leader loses no acknowledged row, and the node catches up after a restart", async () => {
    const load = await Load.start(cluster, "root.failover");
    const leader = String(await leaderOf("root.failover.d0"));
    await cluster.control("kill", leader);
    await load.progresses();
    await cluster.control("restart", leader);
    await load.stopAndVerify();
  });

  it("of all nodes at once loses no acknowledged row and no deletion, in files or in the log", async () => {
    const load = await Load.start(cluster, "root.outage");
    const db = await cluster.connect();
    await db.run("INSERT INTO root.outage.edited(time, s) VALUES (1, 1), (2, 2), (3, 3)", "FLUSH");
    await db.run("DELETE FROM root.outage.edited.s WHERE time = 1");
    await db.run("INSERT INTO root.outage.edited(time, s, added) VALUES (2, 20, true)");
    await load.progresses();
    await killAtOnce(cluster.state.nodes);
    await cluster.control("start");
    await load.stopAndVerify();
    expect(await db.rows("SELECT s, added FROM root.outage.edited")).toEqual([
      [2, 20, true],
      [3, 3, null],
    ]);
  });

  it("of both followers stops writes and strong reads until a majority is back", async () => {
    await (await cluster.connect()).run("INSERT INTO root.minority.d(time, s) VALUES (1, 1)");
    const leader = cluster.node(await leaderOf("root.minority.d"));
    const db = await cluster.connect({ addresses: [leader.rpc] });
    const followers = cluster.state.nodes.filter(({ number }) => number !== leader.number);
    await killAtOnce(followers);

    const select = "SELECT s FROM root.minority.d";
    const write = db.run("INSERT INTO root.minority.d(time, s) VALUES (2, 2)").then(() => "acknowledged");
    const read = db
      .rows(select, { consistency: "strong", timeoutMs: READ_TIMEOUT_MS })
      .catch((error: unknown) => asRingtideError(error).code);
    // A node that is paused just before it gives up on the leader reports the timeout of the query instead.
    expect(await Promise.race([write, read])).toBeOneOf(["CONSISTENCY_UNAVAILABLE", "QUERY_TIMEOUT"]);

    await Promise.all([cluster.control("start"), write]);
    expect(await db.rows(select)).toEqual([
      [1, 1],
      [2, 2],
    ]);
  });
}
