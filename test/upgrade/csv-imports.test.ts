/** A script that calls import-csv must get the exit code and the data that it got from the previous release. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import type { LocalClusterState } from "@ringtide/cli";
import { connect, type Session } from "@ringtide/client";
import { afterAll, beforeAll, expect, it } from "vitest";
import { endTestCluster, startTestCluster } from "../support/cluster.ts";
import { runScript } from "../support/scripts.ts";
import { readCompressed } from "./support/archive.ts";
import { ReleasedPrograms } from "./support/released-programs.ts";
import { PREVIOUS } from "./support/releases.ts";
import { VERSIONS } from "./support/versions.ts";

interface Case {
  readonly file: string;
  readonly flags?: readonly string[];
  /** The series that exist before the import, with their types. */
  readonly series?: readonly string[];
  readonly exitCode: number;
}

const FAILED = "Time,v,w\n2026-03-13,1.5,1.#QNAN\n2026-03-14,2.5,-1.#IND00\n";
const CASES: Readonly<Record<string, Case>> = {
  "a mark for a numeric series, and a column of marks": {
    file: "Time,v,w\n2026-03-13,1.5,-\n2026-03-14,-,-\n",
    series: ["v DOUBLE"],
    exitCode: 1,
  },
  "a mark for a text series, and a column of marks": {
    file: "Time,v,w\n2026-03-13,1.5,-\n2026-03-14,-,-\n",
    series: ["v TEXT"],
    exitCode: 0,
  },
  "failed calculations for a text series": { file: FAILED, series: ["w TEXT"], exitCode: 0 },
  "a failed calculation for a numeric series": {
    file: "Time,v\n2026-03-13,1.5\n2026-03-14,1.#QNAN\n",
    series: ["v DOUBLE"],
    exitCode: 1,
  },
  "a mark for a numeric series, and failed calculations only in its row": {
    file: "Time,v,w\n2026-03-13,1.5,\n2026-03-14,-,1.#QNAN\n",
    series: ["v DOUBLE"],
    exitCode: 1,
  },
  "one row a day with a time of day": {
    file: "From (date),From (time),v\n2026-03-13,06:00,1\n2026-03-14,07:00,2\n",
    exitCode: 0,
  },
  "one row a day for each meter": {
    file: "ReadingDate,ReadingTime,Meter,v\n2026-03-13,06:00,a,1\n2026-03-13,07:00,b,2\n2026-03-14,06:30,a,3\n",
    flags: ["--device-column", "Meter"],
    exitCode: 0,
  },
};

let cluster: LocalClusterState;
let session: Session;
let released: ReleasedPrograms;

beforeAll(async () => {
  released = new ReleasedPrograms(PREVIOUS.commit);
  writeFileSync(
    `${released.directory}/import-csv.js`,
    readCompressed(`${VERSIONS}/${PREVIOUS.commit}/import-csv.js.br`),
  );
  cluster = await startTestCluster({ nodes: 1 });
  session = await connect({ addresses: cluster.nodes.map(({ rpc }) => rpc) });
});
afterAll(async () => {
  await session.close();
  await endTestCluster(cluster);
  released.remove();
});

async function importAsReleased(args: readonly string[]): Promise<unknown> {
  const child = spawn(process.execPath, [`${released.directory}/import-csv.js`, ...args], { stdio: "ignore" });
  return (await once(child, "close"))[0];
}

async function contentsOf(device: string): Promise<{ readonly columns: object; readonly rows: readonly object[] }> {
  const result = await session.execute(`SELECT ** FROM ${device}`);
  const rows = (await result.toArray()).map(({ time, values }) => [time, ...values]);
  return { columns: result.columns.map(({ name, type }) => [name.slice(device.length), type]), rows };
}

it.each(Object.entries(CASES).map(([name, one], number) => ({ name, number, ...one })))(
  `imports $name as ${PREVIOUS.number} does`,
  async ({ number, file, flags = [], series = [], exitCode }) => {
    const [before, now] = [`root.csv.released${number}`, `root.csv.current${number}`];
    const path = `${released.directory}/${number}.csv`;
    writeFileSync(path, file);
    for (const device of [before, now])
      for (const one of series) await session.execute(`CREATE TIMESERIES ${device}.${one}`);
    const [host = "", port = ""] = cluster.nodes[0]?.rpc.split(":") ?? [];
    const argsFor = (device: string): string[] => ["-h", host, "-p", port, "--into", device, ...flags, "-f", path];
    expect(await importAsReleased(argsFor(before))).toBe(exitCode);
    const expected = await contentsOf(before);
    expect(expected.rows).not.toEqual([]);
    for (const device of [before, now]) {
      const { code, err } = await runScript("import-csv.sh", argsFor(device));
      expect([code, await contentsOf(device)], err).toEqual([exitCode, expected]);
    }
  },
);
