import { createHash } from "node:crypto";
import { globSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import * as today from "@ringtide/client";
import { SEED } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { NodeProcess, Version } from "../robustness/support/node-process.ts";
import { portsFor } from "../support/ports.ts";
import { nodesOfRelease } from "./support/released-nodes.ts";
import { ReleasedPrograms } from "./support/released-programs.ts";
import { ROW_INPUTS } from "./support/row-inputs.ts";
import { RowSender, SINGLE_NODE } from "./support/row-sender.ts";

/** A compaction would replace the files under comparison. */
const FLAGS = [...SINGLE_NODE, "--compaction_files", "1000"];

const digestOf = (bytes: Buffer): string =>
  `${bytes.length} bytes, SHA-256 ${createHash("sha256").update(bytes).digest("hex").slice(0, 16)}`;

/**
 * Describes every byte of a data file, except for the log index in its header and the header's checksum. A release may
 * need more log entries for the same rows. docs/internals/file-format.md has the layout.
 */
function partsOf(path: string) {
  const bytes = readFileSync(path);
  const trailerAt = bytes.length - 48;
  const directoryAt = Number(bytes.readBigUInt64LE(trailerAt));
  const indexAt = Number(bytes.readBigUInt64LE(directoryAt));
  return {
    group: basename(dirname(path)),
    points: Number(bytes.readBigUInt64LE(trailerAt + 16)),
    header: bytes.toString("hex", 0, 12) + bytes.toString("hex", 20, 24),
    bodies: digestOf(bytes.subarray(28, indexAt)),
    index: digestOf(bytes.subarray(indexAt, directoryAt)),
    directory: digestOf(bytes.subarray(directoryAt, trailerAt)),
    trailer: bytes.toString("hex", trailerAt),
  };
}

/** Flushes, and describes the files that the flush has written. */
async function flush(node: NodeProcess, { session }: RowSender) {
  const files = () => globSync(`${node.dataDirectory}/groups/*/*.tsfile`).sort();
  const before = files();
  await session.execute("FLUSH");
  return files()
    .filter((path) => !before.includes(path))
    .map(partsOf);
}

describe(`the same rows and flush positions give the same data files as in 0.4.0 (SEED=${SEED})`, () => {
  const cleanups: (() => unknown)[] = [];
  const targets: { readonly node: NodeProcess; readonly sender: RowSender }[] = [];

  beforeAll(async () => {
    const programs = new ReleasedPrograms("24583581");
    cleanups.push(() => programs.remove());
    const start = async (version: Version, flags: readonly string[] = []) => {
      const home = mkdtempSync(join(tmpdir(), "ringtide-test-"));
      cleanups.push(() => rmSync(home, { recursive: true, force: true }));
      const [node] = nodesOfRelease(programs, home, await portsFor(1)) as [NodeProcess];
      cleanups.push(() => node.kill());
      await node.startAs(version, [...FLAGS, ...flags]);
      const sender = await RowSender.connect(node, version === "today" ? today : await programs.client());
      cleanups.push(() => sender.session.close());
      return { node, sender };
    };
    targets.push(await start("released"), await start("today"), await start("today", ["--write_threads", "1"]));
  });

  afterAll(async () => {
    for (const cleanup of cleanups.toReversed()) await cleanup();
  });

  it.for(ROW_INPUTS.map((input, i) => [input.name, input, `db${i}`] as const))("%s", async ([, input, database]) => {
    const requests = input.requests(database);
    const repeatable = requests.filter(({ isSetup }) => !isSetup);
    const [released, current, withThreads] = await Promise.all(
      targets.map(async ({ node, sender }) => {
        await sender.send(database, requests);
        const withNewSeries = await flush(node, sender);
        // Rows of existing series take another path through a node.
        await sender.send(database, repeatable);
        return { withNewSeries, withExistingSeries: await flush(node, sender) };
      }),
    );
    expect(released?.withNewSeries).not.toEqual([]);
    expect(released?.withExistingSeries).not.toEqual([]);
    expect(current).toEqual(released);
    expect(withThreads).toEqual(released);
  });
});
