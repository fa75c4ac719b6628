import { globSync, mkdtempSync, readdirSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { addressOf, type LocalClusterState } from "@ringtide/cli";
import * as current from "@ringtide/client";
import { eventually } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { succeeded } from "../support/backups.ts";
import { caughtUp, endTestCluster, startTestCluster } from "../support/cluster.ts";
import { portsFor } from "../support/ports.ts";
import { runScript } from "../support/scripts.ts";
import { encodedColumns } from "./dataset/encoded.ts";
import { nodesOfRelease, SEEDS } from "./support/released-nodes.ts";
import { type Client, ReleasedPrograms } from "./support/released-programs.ts";
import { VERSIONS } from "./support/versions.ts";

/* The encodings of encoder version 3 must not reach a client, a node or a sync target of an earlier release. */

/** Tablets of this size are large enough for a compaction to keep them as blocks. */
const TABLET_ROWS = 3000;
const ROWS = 2 * TABLET_ROWS;
const COLUMNS = encodedColumns(ROWS);
const EXPECTED = Array.from({ length: ROWS }, (_, row) => COLUMNS.map(({ values }) => values[row]).join());

const programs = new ReleasedPrograms("7e4ced9c");
const home = mkdtempSync(join(tmpdir(), "ringtide-test-"));
let nodes: readonly NodeProcess[] = [];
let state: LocalClusterState;

beforeAll(async () => {
  const ports = await portsFor(SEEDS);
  nodes = nodesOfRelease(programs, home, ports);
  await Promise.all(nodes.map((node) => node.startAs("released")));
  state = await startTestCluster({ nodes: 1, flags: { cluster_name: "today" } });
});
afterAll(async () => {
  await Promise.all(nodes.map((node) => node.kill()));
  await endTestCluster(state);
  programs.remove();
  rmSync(home, { recursive: true, force: true });
});

/** Writes two tablets, flushes after each, and starts a compaction. Returns the tablets' size as a client encodes them. */
async function write(address: string, device: string, encoder: "client" | "node"): Promise<number> {
  const session = await current.connect({ addresses: [address] });
  let sizeBytes = 0;
  try {
    for (const from of [0, TABLET_ROWS]) {
      const times = Array.from({ length: TABLET_ROWS }, (_, i) => from + i);
      const columns = COLUMNS.map((column) => ({ ...column, values: column.values.slice(from, from + TABLET_ROWS) }));
      const arrays = { device, times, columns } as Parameters<Client["tabletFromArrays"]>[0];
      const tablet = current.tabletFromArrays(arrays);
      sizeBytes += tablet.sizeBytes;
      await session.insert(encoder === "client" ? tablet : current.rawTabletFromArrays(arrays));
      await session.execute("FLUSH");
    }
    await session.execute("FULL MERGE");
  } finally {
    await session.close();
  }
  return sizeBytes;
}

async function expectRows(client: Client, address: string, device: string): Promise<void> {
  const session = await client.connect({ addresses: [address] });
  try {
    const result = await session.execute(`SELECT ${COLUMNS.map(({ name }) => name).join()} FROM ${device}`);
    expect((await result.toArray()).map(({ values }) => values.join())).toEqual(EXPECTED);
  } finally {
    await session.close();
  }
}

/** Waits until each group on the node has one file. Returns the size of all. */
async function compactedBytes(dataDirectory: string): Promise<number> {
  const files = () => globSync(`${dataDirectory}/groups/*/*.tsfile`);
  await eventually("each group has one file", () => {
    const found = files();
    return found.length > 0 && found.length === new Set(found.map((file) => dirname(file))).size;
  });
  return files().reduce((bytes, file) => bytes + statSync(file).size, 0);
}

it("the current client library writes to a 0.3.0 cluster", async () => {
  const { rpc } = nodes[0] as NodeProcess;
  await write(rpc, "root.old.d", "client");
  await expectRows(current, rpc, "root.old.d");
});

it("a compaction applies the new encodings, and released clients and a 0.3.0 sync target get the same rows", async () => {
  const { rpc = "", dataDirectory = "" } = state.nodes[0] ?? {};
  const tabletBytes = await write(rpc, "root.new.d", "client");
  expect(await compactedBytes(dataDirectory)).toBeLessThan(0.3 * tabletBytes);
  await expectRows(current, rpc, "root.new.d");
  for (const version of readdirSync(VERSIONS)) {
    const released = new ReleasedPrograms(version);
    try {
      await expectRows(await released.client(), rpc, "root.new.d");
    } finally {
      released.remove();
    }
  }
  const target = nodes[0] as NodeProcess;
  const flags = ["--home", home, "--data_dirs", dataDirectory, "--server_port", `${addressOf(target.sync).port}`];
  await succeeded(runScript("start-sync-client.sh", [...flags, "--target_path", "root.far", "--once"]));
  await expectRows(current, target.rpc, "root.far.new.d");
});

it("an upgraded node writes and compacts what the nodes of 0.3.0 read", async () => {
  const [upgraded] = nodes as [NodeProcess];
  const addresses = nodes.map(({ rpc }) => rpc);
  await upgraded.stop();
  await upgraded.startAs("today");
  await caughtUp(addresses);
  await write(upgraded.rpc, "root.mixed.d", "node");
  await caughtUp(addresses);
  const sizes = await Promise.all(nodes.map(({ dataDirectory }) => compactedBytes(dataDirectory)));
  expect(new Set(sizes).size).toBe(1);
  for (const address of addresses) await expectRows(await programs.client(), address, "root.mixed.d");
});
