import { createHash } from "node:crypto";
import { globSync, readFileSync } from "node:fs";
import * as today from "@ringtide/client";
import { eventually, SEED, SeededRandom } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import type { NodeProcess, Version } from "../robustness/support/node-process.ts";
import { NO_TIMEOUTS } from "../support/cluster.ts";
import { releasedNodes } from "./support/released-nodes.ts";
import { PREVIOUS } from "./support/releases.ts";
import { SINGLE_NODE } from "./support/row-sender.ts";

/** The file header has the log index, which may differ between releases. */
const HEADER_BYTES = 28;
/** Texts that are abridged or not, and that a flush copies, joins or packs. */
const SIZES = [10, 5000, 70_000, 600_000, 900_000];

/** Writes two files and compacts them. Returns the digests of the files before and after the compaction. */
async function filesOf(version: Version): Promise<readonly (readonly string[])[]> {
  const { programs, nodes } = await releasedNodes(PREVIOUS.commit, 1);
  const node = nodes[0] as NodeProcess;
  // Only FLUSH may end a file.
  await node.startAs(version, [...SINGLE_NODE, "--memtable_close_bytes", `${1024 ** 3}`]);
  const { connect, tabletFromArrays } = version === "today" ? today : await programs.client();
  const session = await connect({ addresses: [node.rpc], ...NO_TIMEOUTS });
  onTestFinished(() => session.close());
  const random = new SeededRandom(SEED);
  const insert = (device: string, time: number) => {
    const text = () => `${time}é`.padEnd(random.pick(SIZES), `${random.unit()}`);
    const columns: today.TabletInput["columns"] = [
      { name: "n", type: "DOUBLE", values: [time] },
      time % 3 === 0
        ? { name: "b", type: "BLOB", values: [Buffer.from(text(), "latin1")] }
        : { name: "t", type: "TEXT", values: [text()] },
    ];
    return session.insert([tabletFromArrays({ device: `root.texts.${device}`, times: [time], columns })]);
  };
  const paths = () => globSync(`${node.dataDirectory}/groups/*/*.tsfile`).sort();
  const digests = () =>
    paths().map((path) => createHash("sha256").update(readFileSync(path).subarray(HEADER_BYTES)).digest("hex"));
  // The second file overwrites five rows of the first.
  for (const firstTime of [0, 15]) {
    for (let time = firstTime; time < firstTime + 20; time++) await insert("long", time);
    for (let time = firstTime; time < firstTime + 10; time++) await insert(`packed${time}`, time);
    await session.execute("FLUSH");
  }
  const flushed = digests();
  await session.execute("DELETE FROM root.texts.long.* WHERE time = 7");
  await session.execute("FULL MERGE");
  await eventually("the inputs of the compaction are removed", () => paths().length === 1);
  return [flushed, digests()];
}

it(`long texts are flushed and compacted to the same files as in ${PREVIOUS.number} (SEED=${SEED})`, async () => {
  const [released, current] = await Promise.all([filesOf("released"), filesOf("today")]);
  expect(released.map(({ length }) => length)).toEqual([2, 1]);
  expect(current).toEqual(released);
});
