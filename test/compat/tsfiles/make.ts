import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { runCommand } from "../../robustness/support/arguments.ts";
import { PROJECT } from "../../support/scripts.ts";
import { FOLDERS, makeFolder } from "./servers.ts";
import { makeFiles, WRITERS } from "./writers.ts";

const NAMES = [...WRITERS.map(({ name }) => name), ...FOLDERS.map(({ name }) => `server-${name}`)];
const USAGE = `Usage: node test/compat/tsfiles/make.ts [--full] [--to DIR] [--only NAME]

Writes TsFiles and data directories with published Apache IoTDB libraries and servers, and records what they read back.
Needs java and javac 17, mvn and python3; for servers also unshare and ip (Linux).

  --full       every type with every encoding and every compression; needs --to
  --to DIR     write here instead of test/fixtures/tsfiles
  --only NAME  writers, servers, or one of: ${NAMES.join(", ")}`;

runCommand(async () => {
  const { values } = parseArgs({
    options: {
      full: { type: "boolean", default: false },
      to: { type: "string" },
      only: { type: "string" },
      help: { type: "boolean" },
    },
  });
  if (values.help === true) return console.log(USAGE);
  if (values.full && values.to === undefined) throw new Error("--full makes too much for the repository: give --to.");
  const to = resolve(values.to ?? join(PROJECT, "test/fixtures/tsfiles"));
  const jobs = [
    ...WRITERS.map((writer) => ({
      names: [writer.name, "writers"],
      make: (work: string) => makeFiles(writer, join(to, "writers"), work, values.full),
    })),
    ...FOLDERS.map((folder) => ({
      names: [`server-${folder.name}`, "servers"],
      make: (work: string) => makeFolder(folder, to, work),
    })),
  ].filter(({ names }) => values.only === undefined || names.includes(values.only));
  if (jobs.length === 0) throw new Error(`There is no '${values.only}'.\n${USAGE}`);
  for (const { names, make } of jobs) {
    console.log(names[0]);
    const work = mkdtempSync(join(tmpdir(), "ringtide-tsfiles-"));
    await make(work).catch((error: unknown) => {
      throw new Error(`${error instanceof Error ? error.message : error}\nPlans and logs are in ${work}.`);
    });
    rmSync(work, { recursive: true });
  }
});
