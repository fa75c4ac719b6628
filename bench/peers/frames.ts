/**
 * Compares how long pandas and Polars take to read 10 million points over HTTP: from one node as Arrow, and from QuestDB
 * in its fastest format. support/read_frames.py writes the points, measures, and checks every frame.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { parseArgs } from "node:util";
import { destroyCluster, startCluster } from "@ringtide/cli";
import { hasFrames, INSTALL_FRAMES, PYTHON } from "../../test/support/python.ts";
import { flushEveryReplica } from "../support/checkpoint.ts";
import { printHeader } from "../support/header.ts";
import { compare, type Figure, printFigures } from "../support/peers/figures.ts";
import { findInstalled } from "../support/peers/installed.ts";
import { questdb } from "../support/peers/questdb.ts";
import { inRunDirectory } from "../support/run-directory.ts";
import { ServerProcesses } from "../support/server-processes.ts";
import { loadAverage } from "../support/usage.ts";

const { values: flags } = parseArgs({
  options: {
    dir: { type: "string", default: ".bench" },
    json: { type: "boolean", default: false },
    points: { type: "string", default: "1e7" },
    questdb: { type: "string" },
    turns: { type: "string", default: "5" },
  },
});

/** Runs one step of the Python program, and returns what it has printed. */
async function python(step: "write" | "read", urls: readonly string[]): Promise<string> {
  const args = [`${import.meta.dirname}/../support/read_frames.py`, step, ...urls, flags.points, flags.turns];
  const child = spawn(PYTHON, args, { stdio: ["ignore", "pipe", "inherit"] });
  const [output, [code]] = await Promise.all([child.stdout.toArray(), once(child, "close")]);
  if (code !== 0) throw new Error(`read_frames.py ${step} ended with ${code}`);
  return output.join("");
}

if (!hasFrames()) throw new Error(`pandas or Polars is not installed. To install them: ${INSTALL_FRAMES}`);
const [installed] = findInstalled([questdb(flags.questdb)]);
if (installed === undefined) process.exit(1);

printHeader();
const processes = new ServerProcesses();
let ownDirectory: string | undefined;
const run = async (directory: string): Promise<void> => {
  ownDirectory = `${directory}/ringtide`;
  const { nodes } = await startCluster({
    directory: ownDirectory,
    nodes: 1,
    replicas: 1,
    basePort: undefined,
    flags: {},
  });
  const database = await installed.peer.start(`${directory}/questdb`, processes);
  const urls = [`http://${nodes[0]?.http}`, `http://127.0.0.1:${database.port}`];
  await python("write", urls);
  await flushEveryReplica(nodes.map(({ rpc }) => rpc));
  await database.untilInFiles();
  database.close();
  console.log(`QuestDB ${installed.version}, machine load ${loadAverage()}`);
  const figures = JSON.parse(await python("read", urls)) as readonly Figure[];
  const compared = figures.map(compare);
  printFigures(installed.peer.title, compared);
  if (flags.json) console.log(JSON.stringify(compared));
};
await inRunDirectory(flags.dir, run, async () => {
  await processes.end();
  if (ownDirectory !== undefined) await destroyCluster(ownDirectory);
});
