import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";

/** Node.js 24 crashes in Wine 8. */
const OLDEST_WINE = 10;

export const WINE = process.env["WINE_COMMAND"] ?? "wine";
export const QEMU = "qemu-aarch64";
/** Where Debian's cross-compilation packages put the libraries for arm64. */
export const ARM_LIBRARIES = process.env["QEMU_LD_PREFIX"] ?? "/usr/aarch64-linux-gnu";

function wineProblem(): string | undefined {
  const { status, stdout } = spawnSync(WINE, ["--version"], { encoding: "utf8" });
  const advice = "run scripts/install-wine.sh, and set WINE_COMMAND as it says";
  if (status !== 0) return `${WINE} does not run; ${advice}`;
  if (!(Number(/^wine-(\d+)/.exec(stdout)?.[1]) >= OLDEST_WINE))
    return `${stdout.trim()} is older than Wine ${OLDEST_WINE}; ${advice}`;
  const missing = ["strace", "unzip"].find((tool) => spawnSync(tool, ["-h"]).status !== 0);
  return missing && `${missing} is not on the PATH`;
}

function qemuProblem(): string | undefined {
  if (spawnSync(QEMU, ["--version"]).status !== 0) return `${QEMU} is not on the PATH; install qemu-user`;
  if (!existsSync(`${ARM_LIBRARIES}/lib/libstdc++.so.6`))
    return `${ARM_LIBRARIES} has no libstdc++; install libc6-arm64-cross and libstdc++6-arm64-cross`;
  return undefined;
}

function isAvailable(variable: "WINE" | "QEMU", what: string, problem: string | undefined): boolean {
  if (problem === undefined) return true;
  if (process.env[variable] === "required") throw new Error(`cannot test ${what}: ${problem}`);
  console.warn(`SKIPPED: cannot test ${what}: ${problem}`);
  return false;
}

/** For `describe.runIf`. Says why the tests are skipped, or throws with WINE=required. */
export const hasWine = (what: string): boolean => isAvailable("WINE", what, wineProblem());

/** For `describe.runIf`. Says why the tests are skipped, or throws with QEMU=required. */
export const hasQemu = (what: string): boolean => isAvailable("QEMU", what, qemuProblem());
