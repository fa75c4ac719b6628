import { addressOf } from "@ringtide/cli";
import { connect } from "@ringtide/client";
import { expect, it, onTestFinished } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { succeeded } from "../support/backups.ts";
import { caughtUp, endTestCluster, NO_TIMEOUTS, startTestCluster } from "../support/cluster.ts";
import { runScript } from "../support/scripts.ts";
import { releasedNodes } from "./support/released-nodes.ts";

/* 0.3.0 accepts rpc_compression_enable=true without compressing, and refuses every compressed message. */

type Site = Pick<NodeProcess, "rpc" | "sync" | "dataDirectory">;

const COMPRESSION = ["--rpc_compression_enable", "true"];
/** Enough devices that every node leads a group with some of them. */
const DEVICES = 8;
/** Enough rows that log entries, results and sync messages are worth compressing. */
const ROWS = 1500;

async function run({ rpc }: Site, statements: readonly string[]) {
  const session = await connect({ addresses: [rpc], ...NO_TIMEOUTS });
  try {
    for (const sql of statements.slice(0, -1)) await session.execute(sql);
    return (await (await session.execute(statements.at(-1) ?? "")).toArray()).map(({ values }) => values);
  } finally {
    await session.close();
  }
}

const textOf = (row: number): string => `the text of row ${row}`;

async function write(site: Site, path: string): Promise<void> {
  const rows = Array.from({ length: ROWS }, (_, i) => `(${i}, '${textOf(i)}')`).join(", ");
  await run(
    site,
    Array.from({ length: DEVICES }, (_, i) => `INSERT INTO ${path}.d${i}(time, s) VALUES ${rows}`),
  );
}

async function expectRows(site: Site, path: string): Promise<void> {
  const expected = Array.from({ length: ROWS }, (_, i) => Array(DEVICES).fill(textOf(i)));
  expect(await run(site, [`SELECT s FROM ${path}.*`])).toEqual(expected);
}

it("nodes and sync clients with compression work with 0.3.0, before and during its upgrade", async () => {
  const { home, nodes } = await releasedNodes("7e4ced9c");
  await Promise.all(nodes.map((node) => node.startAs("released", COMPRESSION)));
  const addresses = nodes.map(({ rpc }) => rpc);
  const state = await startTestCluster({ nodes: 1, flags: { cluster_name: "today" } });
  onTestFinished(() => endTestCluster(state));
  const { rpc = "", sync = "", dataDirectory = "" } = state.nodes[0] ?? {};
  const today = { rpc, sync, dataDirectory };
  const send = async (from: Site, to: Site, group: string): Promise<void> => {
    await write(from, `root.${group}`);
    const flags = ["--home", home, "--data_dirs", from.dataDirectory, "--server_port", `${addressOf(to.sync).port}`];
    const what = ["--target_path", "root.far", "--sync_storage_groups", `root.${group}`, "--compression", "gzip"];
    const once = ["--once", "--max_number_of_sync_file_retry", "1"];
    await succeeded(runScript("start-sync-client.sh", [...flags, ...what, ...once]));
    await expectRows(to, `root.far.${group}`);
  };
  const older = nodes[0] as NodeProcess;
  await send(today, older, "there");
  await send(older, today, "back");

  // After the second node, some connections are compressed and others are not.
  for (const [i, node] of nodes.entries()) {
    await node.stop();
    await node.startAs("today", COMPRESSION);
    await caughtUp(addresses);
    await write(node, `root.step${i}`);
    await caughtUp(addresses);
    for (const reader of nodes) await expectRows(reader, `root.step${i}`);
    for (const { output } of nodes) expect(output).not.toMatch(/compressed message|FRAME_MALFORMED/);
  }
});
