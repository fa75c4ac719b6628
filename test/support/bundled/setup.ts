import { execFileSync } from "node:child_process";
import { join } from "node:path";

const LIBRARY = join(import.meta.dirname, "../../../sbin/lib.sh");

/** Runs before all tests with real processes, and brings the bundles up to date: see start.mjs. */
export default function updateBundles(): void {
  execFileSync("sh", ["-c", '. "$0" && update_bundles "$1" retry', LIBRARY, process.execPath], { stdio: "inherit" });
}
