import { addressOf } from "@ringtide/cli";
import { HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { connectPinned } from "../robustness/support/pinned-session.ts";
import { refusal } from "../support/backing-up.ts";
import { caughtUp, endTestCluster, startTestCluster } from "../support/cluster.ts";
import { runScript } from "../support/scripts.ts";
import { releasedNodes } from "./support/released-nodes.ts";

const LONG = "x".repeat(16_000);
/** Enough devices that nodes of both releases lead some of them. */
const DEVICES = 12;
/** In 0.4.0, the dashes start a comment. */
const QUERY = "BEGIN SELECT count(v) INTO root.counts.d(n--comment\n) FROM root.db.d:a GROUP BY time(1h) END";
const DASHED_QUERY = QUERY.replace("\n", "");

/** Returns the rows of the last statement, as text. */
async function run({ rpc }: { readonly rpc: string }, ...statements: readonly string[]): Promise<string[]> {
  const session = await connectPinned(rpc, HANG_LIMIT_MS);
  try {
    for (const sql of statements.slice(0, -1)) await session.execute(sql);
    return (await (await session.execute(statements.at(-1) ?? "")).toArray()).map(({ values }) => values.join(" "));
  } finally {
    await session.close();
  }
}

const insert = (device: string, name = "v") => `INSERT INTO ${device}(time, ${name}) VALUES (1, 1), (9, 1)`;

it("names keep their meaning during an upgrade from 0.4.0, and long paths wait for its end", async () => {
  const { nodes, home } = await releasedNodes("24583581");
  const [first, second, third] = nodes as [NodeProcess, NodeProcess, NodeProcess];
  await Promise.all(nodes.map((node) => node.startAs("released")));
  const upgrade = async (node: NodeProcess) => {
    await node.stop();
    await node.startAs("today");
    await caughtUp(nodes.map(({ rpc }) => rpc));
  };
  const edge = await startTestCluster({ nodes: 1, flags: { cluster_name: "edge" } });
  onTestFinished(() => endTestCluster(edge));
  const { rpc = "", dataDirectory = "" } = edge.nodes[0] ?? {};
  const sync = async (device: string) => {
    await run({ rpc }, insert(`root.edge.${device}`), insert(`root.edge.${device}${LONG}`));
    const flags = ["--home", home, "--data_dirs", dataDirectory, "--server_port", `${addressOf(second.sync).port}`];
    return (await runScript("start-sync-client.sh", [...flags, "--target_path", "root.far", "--once"])).err;
  };
  await run(
    second,
    `CREATE CQ released ${QUERY}`,
    ...["a", "a--b", "a--c"].map((tag) => insert(`root.db.\`d:${tag}\``)),
  );
  await upgrade(first);

  await run(first, "DELETE FROM root.db.d:a--b.v WHERE time < 5");
  await run(second, "DELETE FROM root.db.d:a--c.v WHERE time < 5");
  expect(await run(first, "SELECT count(v) FROM root.db.d:a, root.db.d:a--b, root.db.d:a--c")).toEqual(["2 1 1"]);
  expect(await refusal(run(first, `CREATE CQ current ${DASHED_QUERY}`))).toMatch(/^UNSUPPORTED: .*backquotes/);
  await run(first, `CREATE CQ commented ${QUERY.replace("counts.d", "counts.e")}`);
  // Each part is short enough for a released coordinator, so only the leader can reject the path.
  const halves = (n: number) => insert(`root.db.d${n}${"x".repeat(600)}`, "v".repeat(600));
  for (const node of [first, second])
    for (let n = 0; n < DEVICES; n++) expect(await refusal(run(node, halves(n)))).toMatch(/^PATH_INVALID/);
  // A target of 0.4.0 gets a widened series as an ordinary DOUBLE series.
  await run({ rpc }, "CREATE TIMESERIES root.wide.d.w INT64", "INSERT INTO root.wide.d(time, w) VALUES (1, 7)");
  await run({ rpc }, "ALTER TIMESERIES root.wide.d.w SET DATA TYPE DOUBLE");
  expect(await sync("early")).toContain("upgrade the target to 0.5.0");
  expect(await run(second, "SELECT sum(w) FROM root.far.wide.d")).toEqual(["7"]);

  for (const node of [second, third]) await upgrade(node);
  for (const node of nodes) await expect.poll(() => refusal(run(node, insert(`root.db.${LONG}`)))).toBe("no error");
  const queries = await run(second, `CREATE CQ current ${DASHED_QUERY}`, "SHOW CQS");
  expect(queries.find((row) => row.startsWith("released"))).toContain("END root.counts.d(n)");
  expect(queries.find((row) => row.startsWith("current"))).toContain("END root.counts.d(n--comment)");
  expect(queries.find((row) => row.startsWith("commented"))).toContain("END root.counts.e(n)");
  await sync("late");
  const synced = ["early", "late", `late${LONG}`].map((device) => `root.far.edge.${device}`);
  expect(await run(third, "SHOW DEVICES root.far.edge.**")).toEqual(synced);
});
