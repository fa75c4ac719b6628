import { execFile } from "node:child_process";
import { readFileSync, rmSync } from "node:fs";
import { promisify } from "node:util";
import { onTestFinished } from "vitest";
import { skipOrFail } from "../../robustness/support/capabilities.ts";
import { PROJECT, temporaryDirectory } from "../../support/scripts.ts";

const run = promisify(execFile);

/** Everything that a program sets up and starts disappears with these namespaces, except for its cgroups. */
const IN_NAMESPACES = ["--net", "--mount", "--pid", "--fork", "--mount-proc", "--kill-child"];

/** This checkout, or a Git URL. The containers are offline, so npm builds the package from it on the host. */
const PACKAGE = process.env["GUIDE_PACKAGE"] ?? ".";

/** Runs a program that follows a guide on containers of its own, which install the package. Returns its output. */
export async function follow(guide: string, program: string): Promise<string> {
  const kit = temporaryDirectory();
  const own = /^0::(.*?)\/?$/m.exec(readFileSync("/proc/self/cgroup", "utf8"))?.[1] ?? "";
  const cgroup = `${own}/ringtide-test-${process.pid}`;
  onTestFinished(async () => {
    rmSync(kit, { recursive: true, force: true });
    const path = `/sys/fs/cgroup${cgroup}`;
    const remove = `mount -t cgroup2 cgroup2 /sys/fs/cgroup; [ ! -e ${path} ] || find ${path} -depth -type d -delete`;
    await run("unshare", ["--mount", "sh", "-ec", remove]);
  });
  // The test's own NODE_OPTIONS would replace the package's programs.
  const { NODE_OPTIONS: _, ...env } = process.env;
  const fillCache = `npm pack --loglevel error --pack-destination "$1" "$2"
    npm install --global --loglevel error --prefix "$1"/trial --cache "$1"/npm-cache "$1"/ringtide-*.tgz
    npm config get registry`;
  const registry = (await run("sh", ["-ec", fillCache, "sh", kit, PACKAGE], { cwd: PROJECT, env })).stdout
    .trim()
    .split("\n")
    .at(-1);
  const site = { ...env, SITE_KIT: kit, SITE_CGROUP: cgroup, SITE_REGISTRY: registry };
  const { stdout } = await run("unshare", [...IN_NAMESPACES, process.execPath, program], { env: site }).catch(
    (error: Error & { stdout: string }) => Promise.reject(new Error(`${error.stdout}\n${error.message}`)),
  );
  console.log(stdout);
  for (const [, reason = ""] of stdout.matchAll(/SKIPPED: (.*)/g)) skipOrFail(`a step of ${guide}`, reason);
  return stdout;
}
