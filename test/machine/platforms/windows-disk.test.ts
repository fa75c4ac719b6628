import { eventually } from "@ringtide/testkit/testing";
import { beforeAll, describe, expect, it } from "vitest";
import { Sql } from "../../support/sql.ts";
import { DURABLE_WRITE, stepsOf, traceCalls } from "./support/log-syncs.ts";
import { type ArchiveNode, clusterOf } from "./support/nodes.ts";
import { hasWine } from "./support/prerequisites.ts";
import { startScanner } from "./support/scanner.ts";
import { Windows } from "./support/windows.ts";

const TRACED_WRITES = 20;
const COLLISION = /another program had a file open/;

describe.runIf(hasWine("the files of a node on Windows"))("a node under Wine", () => {
  let windows: Windows;
  let node: ArchiveNode;

  const connect = () => Sql.connect({ addresses: [node.rpc] });

  beforeAll(async () => {
    windows = await Windows.shared();
    [node] = await clusterOf([windows], { compaction_files: "2" });
    await node.start();
    return () => node.kill();
  });

  // A kill cannot reveal a missing sync, because the operating system keeps the written pages.
  it("writes and syncs its log between each request and the response", async () => {
    const markers = Array.from({ length: TRACED_WRITES }, (_, i) => `write-${i}-marker`);
    const write = async (marker: string, time: number) => {
      const url = `http://${node.http}/write?db=traced&precision=ms`;
      expect((await fetch(url, { method: "POST", body: `m note="${marker}" ${time}` })).status).toBe(204);
    };
    await write("creates the series", 0);
    const pids = node.program.pidsOf("node.exe");
    expect(pids).toHaveLength(1);
    const calls = await traceCalls(pids[0] as number, async () => {
      for (const [i, marker] of markers.entries()) await write(marker, i + 1);
    });
    expect(markers.map((marker) => stepsOf(calls, marker))).toEqual(markers.map(() => DURABLE_WRITE));
  });

  it("keeps a second node out of its data directory", async () => {
    const [second] = await clusterOf([windows], { data_dirs: windows.pathOf(node.dataDirectory).toUpperCase() });
    const { code, out, err } = await windows.start("start-node", second.flags).finished();
    expect({ code, output: out + err }).toEqual({ code: 1, output: expect.stringContaining("DATA_DIR_IN_USE") });
    await (await connect()).run("INSERT INTO root.locked.d(time, s) VALUES (1, 1)", "FLUSH");
  });

  it("flushes, compacts and restarts while a scanner opens its new files exclusively", async () => {
    await startScanner(windows, node.dataDirectory);
    const [db, rows] = [await connect(), [] as number[][]];
    const hasWaitedFor = (file: RegExp) => node.log.split("\n").some((line) => COLLISION.test(line) && file.test(line));
    const compactions = () => node.log.split("compaction finished").length;
    const before = compactions();
    await eventually("the node has compacted, and has waited for the scanner at the log and a data file", async () => {
      const time = rows.length;
      await db.run(`INSERT INTO root.scanned.d(time, s) VALUES (${time}, ${time}.5)`, "FLUSH", "MERGE");
      rows.push([time, time + 0.5]);
      return compactions() > before && [/\/log\//, /\.tsfile\b/].every(hasWaitedFor);
    });
    expect(await db.rows("SELECT s FROM root.scanned.d")).toEqual(rows);

    await windows.outputOf("stop-node", ["--home", windows.pathOf(node.home)]);
    expect(await node.program.finished()).toMatchObject({ code: 0 });
    await node.start();
    expect(await (await connect()).rows("SELECT s FROM root.scanned.d")).toEqual(rows);
    expect(node.log).not.toContain('"level":"error"');
    // Worker threads must report to the log too, and not as plain text.
    expect(node.log).not.toMatch(/^[^{].*another program/m);
  });
});
