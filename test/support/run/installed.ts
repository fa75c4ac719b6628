import { readFileSync, statSync, utimesSync } from "node:fs";
import { join } from "node:path";
import { PROJECT } from "../scripts.ts";

const LOCK_FILE = join(PROJECT, "package-lock.json");
/** npm's record of the installed packages. It omits optional packages for other platforms. */
const INSTALLED = join(PROJECT, "node_modules/.package-lock.json");

interface Package {
  readonly version?: string;
  readonly integrity?: string;
  readonly optional?: boolean;
}

function packagesOf(path: string): Readonly<Record<string, Package>> {
  return (JSON.parse(readFileSync(path, "utf8")) as { packages: Record<string, Package> }).packages;
}

/**
 * Runs before all tests with real processes, and marks the installed packages as current if they match the lock file.
 * Otherwise quickstart.sh would reinstall them under the running tests whenever the lock file is newer, as it is after
 * a change of branch.
 */
export default function checkInstallation(): void {
  if (statSync(LOCK_FILE).mtimeMs <= statSync(INSTALLED).mtimeMs) return;
  const [{ "": _project, ...wanted }, installed] = [packagesOf(LOCK_FILE), packagesOf(INSTALLED)];
  const other = Object.keys({ ...wanted, ...installed }).find((path) => {
    const [want, have] = [wanted[path], installed[path]];
    if (have === undefined) return !want?.optional;
    return have.version !== want?.version || have.integrity !== want?.integrity;
  });
  if (other !== undefined) throw new Error(`${other} is not as in the lock file: run 'npm ci' first`);
  utimesSync(INSTALLED, new Date(), new Date());
}
