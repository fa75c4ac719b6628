import { addressOf } from "@ringtide/cli";
import { connect, type DoctorReport, fetchStatus, operate } from "@ringtide/client";
import { expect, it, onTestFinished } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { caughtUp, NO_TIMEOUTS } from "../support/cluster.ts";
import { releasedNodes } from "./support/released-nodes.ts";

it("nodes of version 24583581 are reached again after a restart, and leader sites wait for their upgrade", async () => {
  const { nodes } = await releasedNodes("24583581");
  const [first, second, last] = nodes as [NodeProcess, NodeProcess, NodeProcess];
  const addresses = nodes.map(({ rpc }) => rpc);
  const restart = async (node: NodeProcess, version: "released" | "today", flags: string[] = []) => {
    await node.stop();
    await node.startAs(version, flags);
    await caughtUp(addresses);
  };
  await Promise.all(nodes.map((node) => node.startAs("released")));
  await restart(first, "today", ["--location", "east"]);
  await restart(second, "today");
  // The upgraded nodes lose their connections to this one, which does not know their ping.
  await restart(last, "released");

  const address = addressOf(first.rpc);
  const leaders = async () => new Set((await fetchStatus(address)).groups.map(({ leader }) => leader));
  await expect.poll(leaders).toEqual(new Set([1, 2, 3]));
  const session = await connect({ addresses: [first.rpc], ...NO_TIMEOUTS });
  onTestFinished(() => session.close());
  await session.execute("FLUSH");
  await expect.poll(async () => (await operate<DoctorReport>(address, { do: "doctor" })).tolerableFailures).toBe(1);

  const setSites = () => operate(address, { do: "setLeaderSites", sites: ["east"] });
  await expect(setSites()).rejects.toMatchObject({ code: "UNSUPPORTED" });
  await restart(last, "today");
  await expect.poll(setSites).toMatchObject({ nodes: [1] });
  await expect.poll(leaders).toEqual(new Set([1]));
});
