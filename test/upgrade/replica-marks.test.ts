import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { addressOf } from "@ringtide/cli";
import { connect, operate } from "@ringtide/client";
import { expect, it, onTestFinished } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { caughtUp } from "../support/cluster.ts";
import { releasedNodes } from "./support/released-nodes.ts";

/** Enough devices that every group has some. */
const DEVICES = 12;

/** For each version, the mark that the other one leaves if it stops before a replaced replica is back in service. */
const MARKS = [
  ["today", { is: "begun" }],
  ["released", { is: "begun", isReplaced: true }],
] as const;

it("0.4.0 and the current version return a replica to service that the other one has marked as differing", async () => {
  const { nodes } = await releasedNodes("24583581");
  const [tried, other] = nodes as [NodeProcess, NodeProcess];
  const addresses = nodes.map(({ rpc }) => rpc);
  await Promise.all(nodes.map((node) => node.startAs("released")));
  const session = await connect({ addresses: [other.rpc] });
  onTestFinished(() => session.close());
  for (let i = 0; i < DEVICES; i++) await session.execute(`INSERT INTO root.marks.d${i}(time, s) VALUES (1, 1.5)`);
  await session.execute("FLUSH");
  await caughtUp(addresses);
  const group = Math.max(...readdirSync(`${tried.dataDirectory}/groups`).map(Number));
  const path = `${tried.dataDirectory}/aside/marks.json`;

  for (const [version, mark] of MARKS) {
    await tried.stop();
    mkdirSync(`${tried.dataDirectory}/aside`, { recursive: true });
    writeFileSync(path, JSON.stringify([[group, { ...mark, sinceMs: Date.now() }]]));
    await tried.startAs(version);
    await expect.poll(() => JSON.parse(readFileSync(path, "utf8"))).toMatchObject([[group, { is: "done" }]]);
    await caughtUp(addresses);
    if (version === "released") continue;
    const order = { do: "beginJob", kind: "partial", from: 1, allowsDamaged: true } as const;
    await expect(operate(addressOf(tried.rpc), order)).rejects.toMatchObject({ code: "UNSUPPORTED" });
  }
});
