import { operate, type ProtocolsReport } from "@ringtide/client";
import { parseAddress } from "@ringtide/common";
import { expect, it } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { caughtUp } from "../support/cluster.ts";
import { releasedNodes } from "./support/released-nodes.ts";

/** Enough devices that every node leads a group with some of them, and too many for one pattern. */
const HOSTS = Array.from({ length: 50 }, (_, i) => `web-${i}.production.example.com`);

async function post({ http }: NodeProcess, path: string, body: string | URLSearchParams): Promise<string> {
  const response = await fetch(`http://${http}${path}`, { method: "POST", body });
  return `${response.status} ${await response.text()}`;
}

it("among nodes of 0.4.0, a node reports collisions, stores the same points and answers long patterns", async () => {
  const { nodes } = await releasedNodes("24583581");
  const [upgraded, old] = nodes as [NodeProcess, NodeProcess, NodeProcess];
  await Promise.all(nodes.map((node) => node.startAs("released")));
  const lines = HOSTS.map((host) => `m,host=${host} v=1,w=1 1\nm,host=${host} v=2 2`).join("\n");
  await expect.poll(() => post(old, "/write?db=before", lines)).toBe("204 ");
  await upgraded.stop();
  await upgraded.startAs("today");
  await caughtUp(nodes.map(({ rpc }) => rpc));

  await expect.poll(() => post(upgraded, "/write?db=after", lines)).toMatch(/^400 .*partial write.*dropped=50/);
  const q = `SELECT sum(v), sum(w) FROM m WHERE host =~ /^(${HOSTS.slice(1).join("|")})$/`;
  for (const db of ["before", "after"])
    await expect.poll(() => post(upgraded, "/query", new URLSearchParams({ db, q }))).toContain(",98,49]]");
  // Nodes of 0.4.0 could neither mark a type as inferred nor widen it.
  expect(await post(upgraded, "/write?db=after", "n w=1i")).toBe("204 ");
  expect(await post(upgraded, "/write?db=after", "n w=1.5")).toMatch(/^400 .*field type conflict/);
  const report = () => operate<ProtocolsReport>(parseAddress(old.rpc), { do: "protocols" });
  await expect.poll(async () => JSON.stringify(await report())).toContain("timeCollided");
});
