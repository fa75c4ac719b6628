import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { promisify } from "node:util";
import { onTestFinished } from "vitest";
import { skipOrFail } from "../../robustness/support/capabilities.ts";
import { archives, HOST_ENVIRONMENT } from "./kit.ts";

const run = promisify(execFile);

/** Everything that a program sets up and starts disappears with these namespaces, except for its cgroups. */
const IN_NAMESPACES = ["--net", "--mount", "--pid", "--fork", "--mount-proc", "--kill-child"];

/**
 * Runs a program that follows a guide in namespaces of its own, and returns its output. The program gets `variables`,
 * and SITE_ARCHIVES, the directory with the archives.
 */
export async function follow(
  guide: string,
  program: string,
  variables: Readonly<Record<string, string>> = {},
): Promise<string> {
  const own = /^0::(.*?)\/?$/m.exec(readFileSync("/proc/self/cgroup", "utf8"))?.[1] ?? "";
  const cgroup = `${own}/ringtide-test-${process.pid}`;
  onTestFinished(async () => {
    const path = `/sys/fs/cgroup${cgroup}`;
    const remove = `mount -t cgroup2 cgroup2 /sys/fs/cgroup; [ ! -e ${path} ] || find ${path} -depth -type d -delete`;
    await run("unshare", ["--mount", "sh", "-ec", remove]);
  });
  const directory = variables["SITE_ARCHIVES"] ?? (await archives());
  const site = { ...HOST_ENVIRONMENT, ...variables, SITE_ARCHIVES: directory, SITE_CGROUP: cgroup };
  const { stdout } = await run("unshare", [...IN_NAMESPACES, process.execPath, program], { env: site }).catch(
    (error: Error & { stdout: string }) => Promise.reject(new Error(`${error.stdout}\n${error.message}`)),
  );
  console.log(stdout);
  for (const [, reason = ""] of stdout.matchAll(/SKIPPED: (.*)/g)) skipOrFail(`a step of ${guide}`, reason);
  return stdout;
}
