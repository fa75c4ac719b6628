import { execFileSync } from "node:child_process";
import { mkdtempSync, renameSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { VERSION } from "@ringtide/common";
import { archiveOf } from "./archives.ts";
import { ARM_LIBRARIES, QEMU } from "./prerequisites.ts";
import { Program } from "./program.ts";

/** An unpacked archive. */
export interface Installation {
  /** Starts a script of `sbin`, named without its extension. The working directory is the installation's. */
  start(script: string, args: readonly string[]): Program;
  /** Creates an empty directory, and returns its Linux path. */
  newDirectory(): string;
  /** Converts a Linux path in such a directory to the form that the installation's programs take. */
  pathOf(linuxPath: string): string;
}

/** Unpacks a Linux archive. The Node.js for arm64 is replaced by a script that runs it in QEMU. */
export function installOnLinux(platform: "linux-x64" | "linux-arm64"): Installation {
  const newDirectory = (): string => mkdtempSync(join(tmpdir(), `${platform} `));
  const home = newDirectory();
  execFileSync("tar", ["-xzf", archiveOf(platform), "-C", home]);
  const cwd = join(home, `ringtide-${VERSION}`);
  if (platform === "linux-arm64") {
    const node = join(cwd, "node_modules/.bin/node");
    renameSync(node, `${node}.arm64`);
    const script = `#!/bin/sh\nexec ${QEMU} -cpu cortex-a72 -L '${ARM_LIBRARIES}' "$0.arm64" "$@"\n`;
    writeFileSync(node, script, { mode: 0o755 });
  }
  const env = { PATH: process.env["PATH"] ?? "", HOME: home, TMPDIR: tmpdir() };
  return {
    start: (script, args) => new Program(join(cwd, "sbin", `${script}.sh`), args, { cwd, env }),
    newDirectory,
    pathOf: (linuxPath) => linuxPath,
  };
}
