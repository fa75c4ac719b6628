import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { runCommand } from "../robustness/support/arguments.ts";
import { LocalCluster } from "./support/cluster.ts";
import { HERE, pythonKit } from "./support/kits.ts";

const USAGE = `Usage: npm run test:compat:answers -- DIRECTORY

Runs statements through IoTDB's Python client, as 0.12 and as 0.13, each on a new cluster, and compares the results with
those of real servers. DIRECTORY contains:

  main.sql, expand.mjs                          the statements, and the script that expands them
  expected-v012.jsonl, expected-v013.jsonl      the answers
  compare.py                                    compares two answers

Exit code 1 if fewer than 95% of the statements that both servers support have the same result.`;

const RELEASES = { "0.12": ["V_0_12", "expected-v012.jsonl"], "0.13": ["V_0_13", "expected-v013.jsonl"] } as const;

runCommand(async () => {
  const directory = resolve(process.argv[2] ?? "");
  if (!existsSync(join(directory, "expand.mjs"))) throw new Error(USAGE);
  const [python = "", ...flags] = await pythonKit("0.13");
  const work = mkdtempSync(join(tmpdir(), "ringtide-answers-"));
  try {
    const statements = join(work, "statements.tsv");
    const list = execFileSync(process.execPath, [join(directory, "expand.mjs"), join(directory, "main.sql")]);
    writeFileSync(statements, list.toString().replaceAll(/^\n/gm, ""));
    for (const [release, [version, expected]] of Object.entries(RELEASES)) {
      const cluster = await LocalCluster.start();
      const address = new URL(`tcp://${cluster.target().addresses[0]}`);
      console.log(`as ${release}:`);
      const place = [address.hostname, address.port, version, directory, statements, expected];
      const { status } = spawnSync(python, [...flags, join(HERE, "python/answers.py"), ...place], { stdio: "inherit" });
      if (status !== 0) process.exitCode = 1;
      cluster.stop();
    }
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
});
