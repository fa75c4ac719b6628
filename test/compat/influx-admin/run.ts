/* Makes the administrative calls of InfluxDB's clients against InfluxDB and Ringtide, and compares what they print. */

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { runCommand } from "../../robustness/support/arguments.ts";
import { atExit } from "../../robustness/support/at-exit.ts";
import { startEmptyInfluxDb } from "../../support/influxdb.ts";
import { fetchWith, isOnPath, JAVA_LIBRARIES, NODE_KIT, PYTHON } from "../guides/kits.ts";
import { Program } from "../guides/site.ts";
import { LocalCluster } from "../support/cluster.ts";
import { NODE_CALLS } from "./node-calls.ts";

interface Client {
  readonly name: string;
  /** Programs that must be on the PATH. */
  readonly needs: readonly string[];
  /** Its last argument will be the server's port on 127.0.0.1. */
  readonly command: readonly string[];
  readonly directory?: string;
}

const file = (name: string): string => join(import.meta.dirname, name);

const CLIENTS: readonly Client[] = [
  { name: "python", needs: ["python3"], command: [PYTHON, file("calls.py")] },
  { name: "java", needs: ["java", "mvn"], command: ["java", "-cp", `${JAVA_LIBRARIES}/*`, file("Calls.java")] },
  {
    name: "node",
    needs: ["npm"],
    command: [process.execPath, "--input-type=module", "-e", NODE_CALLS],
    directory: NODE_KIT,
  },
  { name: "shell", needs: ["influx"], command: ["bash", file("calls.sh")] },
];

const USAGE = `Usage: npm run test:compat:influx-admin -- [--only ${CLIENTS.map(({ name }) => name).join("|")}]...

Exit code 1 if a client gets different answers; 2 if the checks could not run.`;

async function linesOf({ command, directory }: Client, url: string, home: string): Promise<readonly string[]> {
  const program = new Program([...command, new URL(url).port], directory ?? home);
  await program.ended();
  assert.equal(program.child.exitCode, 0, program.output);
  return program.output.trim().split("\n");
}

runCommand(async () => {
  const { values } = parseArgs({ options: { only: { type: "string", multiple: true }, help: { type: "boolean" } } });
  if (values.help === true) return console.log(USAGE);
  if (values.only?.some((only) => !CLIENTS.some(({ name }) => name === only))) throw new Error(USAGE);
  const clients = CLIENTS.filter(({ name }) => values.only?.includes(name) ?? true);
  const tools = new Set(["influxd", ...clients.flatMap(({ needs }) => needs)]);
  for (const tool of tools) if (!isOnPath(tool)) throw new Error(`${tool} is not on the PATH`);
  await fetchWith(tools);
  const home = mkdtempSync(join(tmpdir(), "ringtide-influx-admin-"));
  atExit(() => rmSync(home, { recursive: true, force: true }));
  const influxDb = await startEmptyInfluxDb();
  const { nodes } = await LocalCluster.start();
  for (const client of clients) {
    try {
      const expected = await linesOf(client, influxDb.url, home);
      assert.deepEqual(await linesOf(client, `http://${nodes[0]?.influx}`, home), expected);
      console.log(`ok ${client.name}: ${expected.length} lines are equal`);
    } catch (error) {
      process.exitCode = 1;
      console.log(`FAILED ${client.name}: ${error instanceof Error ? error.message : error}`);
    }
  }
  await influxDb.stop();
});
