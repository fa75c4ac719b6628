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
