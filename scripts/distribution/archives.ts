/** `npm run archives` builds the archives that run without npm, Node.js or a network. It needs GNU tar and zip. */
import { execFileSync } from "node:child_process";
import { hash } from "node:crypto";
import { globSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import {
  type ArchivePlatform,
  archiveName,
  PLATFORMS,
  TOP_DIRECTORY,
  writeEngines,
  writeProgram,
} from "./archive-contents.ts";
import { ROOT } from "./bundling.ts";
import { npmPack, PinnedPackages } from "./pinned-packages.ts";

const USAGE = `Usage: npm run archives -- [FLAG...]

  --platform NAME  ${Object.keys(PLATFORMS).join(", ")}; can be repeated (default: all)
  --out DIR        where to write the archives and SHA256SUMS (default: archives)
  --no-tables      omit DuckDB and PGlite, which are the second archive
  --unpacked       write the directory DIR/PLATFORM/${TOP_DIRECTORY} instead of archives`;

const { values: flags } = parseArgs({
  allowNegative: true,
  options: {
    platform: { type: "string", multiple: true, default: Object.keys(PLATFORMS) },
    out: { type: "string", default: join(ROOT, "archives") },
    tables: { type: "boolean", default: true },
    unpacked: { type: "boolean", default: false },
    help: { type: "boolean", default: false },
  },
});
/** npm runs its scripts in the project's root, and passes the caller's directory in INIT_CWD. */
const out = resolve(process.env["INIT_CWD"] ?? ".", flags.out);

const isPlatform = (name: string): name is ArchivePlatform => Object.hasOwn(PLATFORMS, name);

/** A service runs as another user, so the files must be readable whatever the umask of this build is. */
function makeReadable(root: string): void {
  execFileSync("chmod", ["-R", "u=rwX,go=rX", root]);
}

/** Packs the files that `write` puts into the top directory. An interrupted build leaves no partial archive. */
function writeArchive(name: string, work: string, write: (root: string) => void): void {
  const cwd = mkdtempSync(join(work, "files-"));
  write(join(cwd, TOP_DIRECTORY));
  makeReadable(cwd);
  if (name.endsWith(".zip")) execFileSync("zip", ["-qrX", name, TOP_DIRECTORY], { cwd });
  else execFileSync("tar", ["-czf", name, "--sort=name", "--owner=0", "--group=0", TOP_DIRECTORY], { cwd });
  renameSync(join(cwd, name), join(out, name));
  rmSync(cwd, { recursive: true });
  process.stdout.write(`${join(out, name)}\n`);
}

/** Also lists the archives of earlier runs, so that platforms can be built one at a time. */
function writeChecksums(): void {
  const names = globSync("ringtide-*.{tar.gz,zip}", { cwd: out }).sort();
  const lines = names.map((name) => `${hash("sha256", readFileSync(join(out, name)))}  ${name}\n`);
  writeFileSync(join(out, "SHA256SUMS"), lines.join(""));
}

function build(platforms: readonly ArchivePlatform[], work: string): void {
  const tarball = npmPack(ROOT, work);
  const packages = new PinnedPackages(work);
  for (const platform of platforms) {
    const program = (root: string): void => writeProgram(root, platform, tarball, packages);
    const engines = (root: string): void => writeEngines(root, platform, packages);
    if (flags.unpacked) {
      const root = join(out, platform, TOP_DIRECTORY);
      rmSync(root, { recursive: true, force: true });
      program(root);
      if (flags.tables) engines(root);
      makeReadable(root);
      process.stdout.write(`${root}\n`);
    } else {
      writeArchive(archiveName("ringtide", platform), work, program);
      if (flags.tables) writeArchive(archiveName("ringtide-tables", platform), work, engines);
    }
  }
  if (!flags.unpacked) writeChecksums();
}

if (flags.help) process.stdout.write(`${USAGE}\n`);
else if (flags.platform.every(isPlatform)) {
  mkdirSync(out, { recursive: true });
  const work = mkdtempSync(join(out, ".build-"));
  try {
    build(flags.platform, work);
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
} else {
  process.stderr.write(`unknown platform ${flags.platform.find((name) => !isPlatform(name))}\n\n${USAGE}\n`);
  process.exitCode = 1;
}
