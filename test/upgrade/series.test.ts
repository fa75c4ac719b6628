import { HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { connectPinned } from "../robustness/support/pinned-session.ts";
import { refusal } from "../support/backing-up.ts";
import { caughtUp, ledAtHome } from "../support/cluster.ts";
import { releasedNodes } from "./support/released-nodes.ts";

/** Enough devices that every node leads a group with some of them. */
const HOSTS = Array.from({ length: 24 }, (_, i) => `h${i}`);
const FLAGS = ["--max_series", String(HOSTS.length), "--expiry_interval_ms", "500"];

async function run({ rpc }: NodeProcess, sql: string): Promise<readonly string[]> {
  const session = await connectPinned(rpc, HANG_LIMIT_MS);
  try {
    const result = await session.execute(sql, { consistency: "strong" });
    return (await result.toArray()).map(({ values }) => values.join(" "));
  } finally {
    await session.close();
  }
}

async function write({ http }: NodeProcess, database: string, lines: readonly string[]): Promise<number> {
  const request = { method: "POST", body: lines.join("\n") };
  return (await fetch(`http://${http}/write?db=${database}&precision=ms`, request)).status;
}

it("only upgraded leaders apply max_series, and series expire only after the last upgrade", async () => {
  const { nodes } = await releasedNodes("7e4ced9c");
  const [first, second, third] = nodes as [NodeProcess, NodeProcess, NodeProcess];
  const addresses = nodes.map(({ rpc }) => rpc);
  await Promise.all(nodes.map((node) => node.startAs("released")));
  const upgrade = async (node: NodeProcess) => {
    await node.stop();
    await node.startAs("today", FLAGS);
    await caughtUp(addresses);
  };

  await upgrade(first);
  const lines = HOSTS.map((host) => `${host} s=1 1`);
  await expect.poll(() => write(first, "mixed", lines)).toBe(204);
  const expire = "ALTER DATABASE root.mixed WITH TTL=86400000, EXPIRE_SERIES=true";
  expect(await refusal(run(first, expire))).toMatch(/^UNSUPPORTED: series can expire once all nodes have version/);
  expect(await run(first, "SHOW DATABASES SETTINGS")).toEqual(["root.mixed INF false"]);

  // A node of 0.3.0 does not know the error's code, but passes on its message. Its own groups accept the series.
  await ledAtHome(addresses);
  await caughtUp(addresses);
  const answers: string[] = [];
  for (const host of HOSTS)
    answers.push(await refusal(run(second, `INSERT INTO root.mixed.${host}(time, t) VALUES (1, 1)`)));
  const rejected = answers.filter((answer) => answer !== "no error");
  expect(rejected.length).toBeGreaterThan(0);
  for (const answer of rejected) expect(answer).toMatch(/^INTERNAL: cannot create .* has reached max_series \(24\)/);
  await caughtUp(addresses);
  for (const node of nodes)
    expect(await run(node, "COUNT TIMESERIES root.mixed")).toEqual([String(2 * HOSTS.length - rejected.length)]);

  await upgrade(second);
  await upgrade(third);
  await expect.poll(() => refusal(run(third, expire))).toBe("no error");
  // Nothing expires under a new TTL while that can be undone.
  await expect.poll(() => refusal(run(third, "PURGE DELETIONS"))).toBe("no error");
  await expect.poll(() => run(third, "COUNT TIMESERIES root.mixed")).toEqual(["0"]);
  await expect.poll(() => write(third, "upgraded", ["m s=1"])).toBe(204);
  expect(await run(first, "SHOW DATABASES SETTINGS")).toEqual(["root.mixed 1d true", "root.upgraded INF true"]);
});
