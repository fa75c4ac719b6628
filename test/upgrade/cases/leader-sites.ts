import { addressOf } from "@ringtide/cli";
import { type DoctorReport, fetchStatus, operate } from "@ringtide/client";
import { expect } from "vitest";
import type { NodeProcess } from "../../robustness/support/node-process.ts";
import type { UpgradeCase } from "../rolling/upgrade-case.ts";

async function leaders({ rpc }: NodeProcess): Promise<Set<number>> {
  return new Set((await fetchStatus(addressOf(rpc))).groups.map(({ leader }) => leader));
}

function setSites({ rpc }: NodeProcess, sites: readonly string[]): Promise<unknown> {
  return operate(addressOf(rpc), { do: "setLeaderSites", sites });
}

/** A released node is reached again after its restart, and leader sites wait for its upgrade. */
export const leaderSites: UpgradeCase = {
  name: "leader-sites",
  release: "0.4.0",
  upgradedNodes: 2,
  async whileMixed({ cluster, first, last, session }) {
    await cluster.replace(first, "today", ["--location", "east"]);
    // The upgraded nodes lose their connections to this one, which does not know their ping.
    await cluster.replace(last, "released");
    await expect.poll(() => leaders(first)).toEqual(new Set([1, 2, 3]));
    await session.execute("FLUSH");
    const doctor = () => operate<DoctorReport>(addressOf(first.rpc), { do: "doctor" });
    await expect.poll(async () => (await doctor()).tolerableFailures).toBe(1);
    await expect(setSites(first, ["east"])).rejects.toMatchObject({ code: "UNSUPPORTED" });
  },
  async after({ cluster, first }) {
    await expect.poll(() => setSites(first, ["east"])).toMatchObject({ nodes: [1] });
    await expect.poll(() => leaders(first)).toEqual(new Set([1]));
    await setSites(first, []);
    // The location would influence which replicas move to the node that joins later.
    await cluster.replace(first, "today");
  },
};
