/**
 * Generates `versions/COMMIT`: bundles of that commit's node and client library, its configuration, protocol files and
 * examples, its observed behavior, and data directories that it wrote. Also generates `backups/COMMIT`. Takes several
 * minutes. README.md says when to run this.
 */
import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { bundleClient, bundleImportCsv, bundleNode } from "./make/bundle.ts";
import { statementsOf, writeExamples, writeManualStatements } from "./make/examples.ts";
import { writeDirectories } from "./make/write-directories.ts";
import { writePipelines } from "./make/write-pipelines.ts";
import { writeCompressed } from "./support/archive.ts";
import { observe } from "./support/observe.ts";
import { settingsOf } from "./support/settings.ts";

/** Checks out the sources of the commit, and installs the packages of its lock file. */
function checkOut(commit: string, directory: string): void {
  mkdirSync(directory);
  const tar = execFileSync("git", ["archive", commit], { cwd: join(import.meta.dirname, "../.."), maxBuffer: 2 ** 30 });
  execFileSync("tar", ["-x", "-C", directory], { input: tar });
  execFileSync("npm", ["ci", "--no-audit", "--no-fund"], { cwd: directory, stdio: "inherit" });
}

async function make(commit: string, installed: string | undefined): Promise<void> {
  const temporary = mkdtempSync(join(tmpdir(), "ringtide-upgrade-"));
  const checkout = installed ?? `${temporary}/checkout`;
  const target = join(import.meta.dirname, "versions", commit);
  try {
    if (installed === undefined) checkOut(commit, checkout);
    mkdirSync(`${target}/programs`, { recursive: true });
    for (const part of ["conf", "proto"]) cpSync(`${checkout}/${part}`, `${target}/${part}`, { recursive: true });
    for (const script of ["lib.sh", "stop-node.sh"]) cpSync(`${checkout}/sbin/${script}`, `${target}/sbin/${script}`);
    writeCompressed(`${target}/node.js.br`, Buffer.from(await bundleNode(checkout)));
    writeCompressed(`${target}/client.js.br`, Buffer.from(await bundleClient(checkout)));
    writeCompressed(`${target}/import-csv.js.br`, Buffer.from(await bundleImportCsv(checkout)));
    writeExamples(checkout, `${target}/programs`);
    writeManualStatements(checkout, `${target}/manual.json`);
    // Programs in this directory resolve to the commit's client library.
    const programs = `${checkout}/.tsbuild/programs`;
    cpSync(`${target}/programs`, programs, { recursive: true });
    const observed = await observe({
      home: checkout,
      directory: `${temporary}/observed`,
      settings: settingsOf(`${target}/conf`),
      programs: [programs],
      client: await import(`${checkout}/packages/client/src/index.ts`),
      statements: statementsOf(checkout),
    });
    writeFileSync(`${target}/observed.json`, `${JSON.stringify(observed, null, 2)}\n`);
    await writeDirectories(checkout, temporary, commit);
    await writePipelines(checkout, temporary, `${target}/pipelines`);
  } finally {
    rmSync(temporary, { recursive: true, force: true });
  }
}

const [commit, installed, ...others] = process.argv.slice(2);
if (commit === undefined || others.length > 0) {
  process.stderr.write(
    "Usage: node test/upgrade/make.ts COMMIT [DIRECTORY]\n\nDIRECTORY: an installed checkout of COMMIT\n",
  );
  process.exitCode = 1;
} else {
  await make(commit, installed);
}
