import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import * as client from "@ringtide/client";
import { eventually, SEED } from "@ringtide/testkit/testing";
import { beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { caughtUp, filesEverywhere } from "../../support/cluster.ts";
import { dataFilesIn } from "../../support/damage.ts";
import { Sql } from "../../support/sql.ts";
import { ROW_INPUTS } from "../../upgrade/support/row-inputs.ts";
import { RowSender } from "../../upgrade/support/row-sender.ts";
import { awkwardTablets } from "./support/awkward-values.ts";
import { installOnLinux } from "./support/installation.ts";
import { type ArchiveNode, clusterOf, FETCHED } from "./support/nodes.ts";
import { hasQemu, hasWine, QEMU } from "./support/prerequisites.ts";
import { Windows } from "./support/windows.ts";

const WHAT = "the data files of a cluster of x64, arm64 and Windows";

const SETTINGS = {
  // The emulated node is about twenty times slower than the others.
  ...{ election_timeout_min_ms: "10000", election_timeout_max_ms: "20000", heartbeat_interval_ms: "1000" },
  ...{ disk_stall_limit_ms: "60000", loop_stall_limit_ms: "60000" },
  // An automatic compaction would replace the flushed files before they are compared.
  compaction_files: "1000",
};

const ROUNDS = 3;

/** The SHA-256 of each data file, by its path. */
function digestsOf({ dataDirectory }: ArchiveNode): Record<string, string> {
  const digestOf = (file: string) => createHash("sha256").update(readFileSync(`${dataDirectory}/groups/${file}`));
  return Object.fromEntries(dataFilesIn(dataDirectory).map((file) => [file, digestOf(file).digest("hex")]));
}

describe.runIf([hasWine(WHAT), hasQemu(WHAT)].every(Boolean))(`${WHAT} (SEED=${SEED})`, () => {
  let nodes: readonly [ArchiveNode, ArchiveNode, ArchiveNode];
  const addresses = () => nodes.map(({ rpc }) => rpc);

  /** A node that had fetched a file from another replica would have an identical one without having written it. */
  function expectSameFiles(): string[] {
    const [x64 = {}, arm64, windows] = nodes.map(digestsOf);
    expect({ arm64, windows }).toEqual({ arm64: x64, windows: x64 });
    for (const { log } of nodes) for (const message of Object.values(FETCHED)) expect(log).not.toContain(message);
    return Object.keys(x64);
  }

  /** Sends a third of the inputs through one node, which parses and encodes them, and flushes. */
  async function writeRound(node: ArchiveNode, round: number): Promise<void> {
    const sender = await RowSender.connect(node, client);
    onTestFinished(() => sender.session.close());
    for (const [i, input] of ROW_INPUTS.entries())
      if (i % ROUNDS === round) await sender.send(`db${i}`, input.requests(`db${i}`));
    await sender.send("awkward", [
      { rows: awkwardTablets("root.awkward.encoded", round) },
      { rawRows: awkwardTablets("root.awkward.raw", round) },
      // Infinity - Infinity has another sign bit on arm64, and the sine differs in its last bit.
      {
        sql: `SELECT special - special, sin(any) INTO root.awkward.computed${round}(nan, sine) FROM root.awkward.raw.d0`,
      },
      { sql: `DELETE FROM root.awkward.** WHERE time >= ${100 * round} AND time < ${100 * round + 10}` },
      { sql: "FLUSH" },
    ]);
  }

  beforeAll(async () => {
    nodes = await clusterOf(
      [installOnLinux("linux-x64"), installOnLinux("linux-arm64"), await Windows.shared()],
      SETTINGS,
    );
    await Promise.all(nodes.map((node) => node.start()));
    // If the archive's Node.js did not run, the script would take the one on the PATH.
    expect(nodes[1].program.pidsOf(QEMU)).toHaveLength(1);
    return () => Promise.all(nodes.map((node) => node.kill()));
  });

  it("are identical after flushes, and after a compaction", async () => {
    for (const [round, node] of nodes.entries()) await writeRound(node, round);
    await caughtUp(addresses());
    await filesEverywhere(addresses());
    const flushed = expectSameFiles();
    const groups = new Set(flushed.map((file) => file.split("/")[0])).size;
    expect(groups).toBeGreaterThan(0);
    expect(flushed).toHaveLength(ROUNDS * groups);

    await (await Sql.connect({ addresses: addresses() })).run("FULL MERGE");
    await eventually("every node has one file per group", () =>
      nodes.every(({ dataDirectory }) => dataFilesIn(dataDirectory).length === groups),
    );
    const compacted = expectSameFiles();
    expect(compacted.filter((file) => flushed.includes(file))).toEqual([]);
    for (const { log } of nodes) expect(log.match(/"compaction finished"/g)).toHaveLength(groups);
    console.log(`${flushed.length} flushed and ${compacted.length} compacted files are identical on all three nodes`);
  });
});
