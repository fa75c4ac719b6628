import { readdirSync, utimesSync } from "node:fs";
import { type DoctorReport, operate, parseAddress } from "@ringtide/client";
import { expect, it } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { releasedNodes } from "./support/released-nodes.ts";
import { at } from "./support/tags.ts";

const DAY_MS = 86_400_000;
const HOLD = ["--hold_upgrade_at", "0.5.0"];

function rowCount({ rpc }: NodeProcess, sql = "SELECT s FROM root.g.d"): Promise<number> {
  return at(rpc, async (session) => (await (await session.execute(sql)).toArray()).length);
}

async function problemsAt({ rpc }: NodeProcess): Promise<string[]> {
  const { problems } = await operate<DoctorReport>(parseAddress(rpc), { do: "doctor" });
  return problems.map(({ problem }) => problem);
}

it("the first start on directories of version f7d665ff doubts clocks that are a year ahead of their files", async () => {
  const { nodes } = await releasedNodes("f7d665ff");
  const [first, second] = nodes as [NodeProcess, NodeProcess];
  const lastRun = new Date(Date.now() - 365 * DAY_MS);
  await Promise.all(nodes.map((node) => node.startAs("released")));
  await rowCount(first, `INSERT INTO root.g.d(time, s) VALUES (${lastRun.getTime()}, 1)`);
  await rowCount(first, `SET TTL TO root.g ${DAY_MS}`);
  await Promise.all(nodes.map((node) => node.kill()));
  for (const { dataDirectory } of nodes.map(({ spec }) => spec))
    for (const name of readdirSync(dataDirectory)) utimesSync(`${dataDirectory}/${name}`, lastRun, lastRun);

  await Promise.all(nodes.map((node) => node.startAs("today", HOLD)));
  await expect.poll(() => problemsAt(first)).toContain("time-untrusted");
  expect(await rowCount(first)).toBe(1);
  await operate(parseAddress(second.rpc), { do: "confirmTime", date: new Date().toISOString().slice(0, 10) });
  await expect.poll(() => problemsAt(first)).not.toContain("time-untrusted");
  expect(await rowCount(first)).toBe(0);

  // The earlier release ignores the new file, and the new fields in the heartbeats of the others.
  await first.stop();
  await first.startAs("released");
  await rowCount(first, "INSERT INTO root.g.d(s) VALUES (2)");
  await expect.poll(() => rowCount(first)).toBe(1);
});
