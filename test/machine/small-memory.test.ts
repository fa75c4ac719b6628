import { execFileSync, spawnSync } from "node:child_process";
import { expect, it } from "vitest";
import { skipOrFail } from "../robustness/support/capabilities.ts";
import { PROJECT } from "../support/scripts.ts";

const GIB = 1024 ** 3;
const canMount = spawnSync("unshare", ["--mount", "mount", "-t", "tmpfs", "none", "/sys/fs/cgroup"]).status === 0;
if (!canMount) skipOrFail("the settings for small machines", "mount namespaces are not allowed here");

it.runIf(canMount).each([
  ["node", 8 * GIB, "memory.max", "max", "unset"],
  ["node", 8 * GIB, "memory/memory.limit_in_bytes", "9223372036854771712", "unset"],
  ["node", GIB / 2, "memory.max", "max", "131072"],
  ["node", 8 * GIB, "memory.max", `${GIB}`, "131072"],
  ["node", 8 * GIB, "memory/memory.limit_in_bytes", `${GIB}`, "131072"],
  ["node", 8 * GIB, "ringtide.service/memory.max", `${GIB}`, "131072"],
  ["synctool", 8 * GIB, "memory.max", "max", "131072"],
])("a %s with %i bytes and %s=%s has the mmap threshold %s", (program, bytes, file, limit, threshold) => {
  // The mounts exist only in this shell's own namespace, and change no real limit.
  const script = `
    . sbin/lib.sh
    mount -t tmpfs none /sys/fs/cgroup
    cd /sys/fs/cgroup
    mkdir memory ringtide.service
    echo 0::/ringtide.service >cgroup
    mount --bind cgroup /proc/$$/cgroup
    echo ${limit} >${file}
    echo "MemTotal:    ${bytes / 1024} kB" >meminfo
    mount --bind meminfo /proc/meminfo
    limit_memory ${program}
    printenv MALLOC_MMAP_THRESHOLD_ || echo unset`;
  const output = execFileSync("unshare", ["--mount", "sh", "-euc", script], { cwd: PROJECT, encoding: "utf8" });
  expect(output).toBe(`${threshold}\n`);
});

const V1 = "4:memory:/slice/service\n3:cpu,cpuacct:/slice/service";
const V2 = "0::/slice/service";

/** Runs a command that sees these cgroups and files, in a mount namespace of its own. */
function runInCgroup(membership: string, files: Readonly<Record<string, string>>, command: string): string {
  const writes = Object.entries(files).map(([file, text]) => `echo '${text}' >/sys/fs/cgroup/${file}`);
  const script = `
    . sbin/lib.sh
    mount -t tmpfs none /sys/fs/cgroup
    for controller in . memory cpu; do mkdir -p /sys/fs/cgroup/$controller/slice/service; done
    echo max >/sys/fs/cgroup/slice/service/memory.max
    echo '${membership}' >/sys/fs/cgroup/cgroup
    mount --bind /sys/fs/cgroup/cgroup /proc/$$/cgroup
    ${writes.join("\n")}
    ${command}`;
  return execFileSync("unshare", ["--mount", "sh", "-euc", script], { cwd: PROJECT, encoding: "utf8" }).trim();
}

function printInNode(expression: string): string {
  return `exec '${process.execPath}' --input-type=module -e '
    import * as node from "@ringtide/common/node";
    const { config } = node.readConfigFiles({ directory: "conf", flags: {} });
    console.log(String(${expression}))'`;
}

it.runIf(canMount).each([
  [{ "slice/memory.max": `${GIB / 2}` }, V2],
  [{ "slice/memory.high": `${GIB / 2}`, "memory.max": `${4 * GIB}` }, V2],
  [{ "memory/slice/memory.limit_in_bytes": `${GIB / 2}` }, V1],
  [{ "memory/memory.stat": `cache 0\nhierarchical_memory_limit ${GIB / 2}` }, V1],
])("the memory limit of a parent cgroup applies: %j", (files, membership) => {
  const run = (command: string): string => runInCgroup(membership, files, command);
  expect.soft(run("is_small_machine && echo small || echo large")).toBe("small");
  expect(run(printInNode("config.memoryBudgetBytes"))).toBe(`${GIB / 8}`);
  expect(run(printInNode("node.machineMemory().heapLimitBytes"))).toBe(`${GIB / 4}`);
});

it.runIf(canMount).each([
  [{ "slice/cpu.max": "50000 100000", "slice/service/cpu.max": "max 100000" }, V2],
  [{ "cpu/slice/cpu.cfs_quota_us": "100000", "cpu/slice/cpu.cfs_period_us": "100000" }, V1],
])("the CPU quota of a parent cgroup applies: %j", (files, membership) => {
  expect(runInCgroup(membership, files, printInNode("node.threadCounts(config).query"))).toBe("1");
});
