import { eventually, HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { connectPinned } from "../robustness/support/pinned-session.ts";
import { refusal } from "../support/backing-up.ts";
import { caughtUp } from "../support/cluster.ts";
import { columnOf, ExportPrograms } from "../support/export/programs.ts";
import { releasedNodes } from "./support/released-nodes.ts";

const STUCK_ROWS = 10_500;
const DELETE_STUCK = "DELETE FROM root.stuck.d WHERE v = -127";

it("deletions of 0.6.0 reach exports and can be undone, and the new rules begin with the last upgrade", async () => {
  const { nodes, home } = await releasedNodes("baef76a0c");
  const [first, ...others] = nodes as [NodeProcess, ...NodeProcess[]];
  await Promise.all(nodes.map((node) => node.startAs("released")));
  const upgrade = async (node: NodeProcess): Promise<void> => {
    await node.stop();
    await node.startAs("today");
    await caughtUp(nodes.map(({ rpc }) => rpc));
  };
  let session = await connectPinned(first.rpc, HANG_LIMIT_MS);
  const rows = async (sql: string) => (await session.execute(sql)).toArray();
  const notes = async (sql: string) => (await session.execute(sql)).notes.join();
  const undoOf = async (sql: string) => /UNDO DELETION \d+/.exec(await notes(sql))?.[0] ?? "none";
  const stuck = Array.from({ length: STUCK_ROWS }, (_, time) => `(${time}, -127)`);
  await session.execute(`INSERT INTO root.stuck.d(time, v) VALUES ${stuck.join()}`);
  await session.execute("INSERT INTO root.lake.d(time, s) VALUES (1, 1), (2, 2), (now(), 3)");

  const programs = await ExportPrograms.of({ directory: home, nodes: nodes.map(({ rpc }) => ({ rpc })) });
  onTestFinished(() => programs.end());
  programs.collector(0, "--data_dirs", nodes.map(({ dataDirectory }) => dataDirectory).join());
  programs.tool(1, { commit_interval_ms: "2000" });
  await programs.helper("create", "-t", "root.lake", "-m", "2", "-d", programs.lake);
  const exported = async () => (await columnOf(programs.lake, "root.lake", "s")).map(Number).sort().join();
  await eventually("the table has the rows", async () => (await exported()) === "1,2,3");
  // A leader of 0.6.0 records no visible rows for this export.
  await session.execute("DELETE FROM root.lake.d WHERE time = 2");
  await eventually("the table loses the row", async () => (await exported()) === "1,3");
  await session.execute("SET TTL TO root.lake 30d");

  await session.execute("INSERT INTO root.twice.d(time, s) VALUES (1, 1), (2, 2), (3, 3)");
  const older = await undoOf("DELETE FROM root.twice.d WHERE time < 3");
  const newer = await undoOf("DELETE FROM root.twice.d WHERE time > 1");
  await session.close();
  await upgrade(first);
  session = await connectPinned(first.rpc, HANG_LIMIT_MS);
  await rows(older);
  expect((await rows("SHOW DELETIONS")).flatMap(({ values }) => values).join()).not.toContain("undone except");
  expect(await refusal(rows(DELETE_STUCK))).toMatch(/^QUERY_TOO_LARGE/);
  expect(await notes("EXPLAIN DELETE FROM root.lake")).toContain("until the upgrade is complete");

  for (const node of others) await upgrade(node);
  await expect.poll(() => notes("EXPLAIN DELETE FROM root.lake")).toContain("exported tables keep");
  await session.execute("DELETE FROM root.lake");
  await eventually("the table loses the visible row", async () => !(await exported()).includes("3"));
  expect(await exported()).toBe("1");
  expect((await session.execute(DELETE_STUCK)).affected).toBe(STUCK_ROWS);
  await rows(older);
  await rows(newer);
  expect(await rows("SELECT s FROM root.twice.d")).toHaveLength(3);
  await session.close();
});
