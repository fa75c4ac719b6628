import { operate, type ProtocolsReport } from "@ringtide/client";
import { parseAddress } from "@ringtide/common";
import { expect } from "vitest";
import type { NodeProcess } from "../../robustness/support/node-process.ts";
import type { UpgradeCase } from "../rolling/upgrade-case.ts";

/** Enough devices that every node leads a group with some of them, and too many for one pattern. */
const HOSTS = Array.from({ length: 50 }, (_, i) => `web-${i}.production.example.com`);
const LINES = HOSTS.map((host) => `m,host=${host} v=1,w=1 1\nm,host=${host} v=2 2`).join("\n");

async function post({ http }: NodeProcess, path: string, body: string | URLSearchParams): Promise<string> {
  const response = await fetch(`http://${http}${path}`, { method: "POST", body });
  return `${response.status} ${await response.text()}`;
}

/** Among released nodes, an upgraded one reports collisions, stores the same points and answers long patterns. */
export const lines: UpgradeCase = {
  name: "lines",
  release: "0.4.0",
  async before({ second: old }) {
    await expect.poll(() => post(old, "/write?db=collisions_before", LINES)).toBe("204 ");
  },
  async whileMixed({ first: upgraded, second: old }) {
    await expect
      .poll(() => post(upgraded, "/write?db=collisions_after", LINES))
      .toMatch(/^400 .*partial write.*dropped=50/);
    const q = `SELECT sum(v), sum(w) FROM m WHERE host =~ /^(${HOSTS.slice(1).join("|")})$/`;
    for (const db of ["collisions_before", "collisions_after"])
      await expect.poll(() => post(upgraded, "/query", new URLSearchParams({ db, q }))).toContain(",98,49]]");
    // Nodes of 0.4.0 could neither mark a type as inferred nor widen it.
    expect(await post(upgraded, "/write?db=collisions_after", "n w=1i")).toBe("204 ");
    expect(await post(upgraded, "/write?db=collisions_after", "n w=1.5")).toMatch(/^400 .*field type conflict/);
    const report = () => operate<ProtocolsReport>(parseAddress(old.rpc), { do: "protocols" });
    await expect.poll(async () => JSON.stringify(await report())).toContain("timeCollided");
  },
};
