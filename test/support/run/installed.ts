import { readFileSync, statSync, utimesSync } from "node:fs";
import { join } from "node:path";
import { PROJECT } from "../scripts.ts";

const LOCK_FILE = join(PROJECT, "package-lock.json");
/** What npm has installed. It leaves out what only other systems need. */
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
 * Runs before all tests with real processes. quickstart.sh installs the packages when the lock file is newer than they are, as
 * after a change of branch. That would pull them away from the tests beside it.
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
