import { spawnSync } from "node:child_process";

/** Features that only some machines offer to tests. */
export type Capability =
  | "namespaces"
  | "packet filters"
  | "mount namespaces"
  | "mounts"
  | "systemd"
  | "failover"
  | "etcd";

const PROBES: Readonly<Record<Capability, { readonly needs: string; readonly commands: readonly string[][] }>> = {
  namespaces: {
    needs: "root and iproute2 (ip netns)",
    commands: [
      ["ip", "netns", "add", `rtprobe${process.pid}`],
      ["ip", "netns", "del", `rtprobe${process.pid}`],
    ],
  },
  "packet filters": {
    needs: "root, iproute2 and nftables",
    commands: [
      ["unshare", "--net", "nft", "add table ip probe"],
      ["unshare", "--net", "tc", ..."qdisc add dev lo root tbf rate 1mbit burst 4k latency 100ms".split(" ")],
    ],
  },
  failover: {
    needs: "root, iproute2, unshare, a C compiler, and Python with venv",
    commands: [
      ["unshare", "--net", "ip", "link", "set", "lo", "up"],
      ["cc", "--version"],
      ["python3", "-c", "import ensurepip, venv"],
    ],
  },
  etcd: {
    needs: "etcd (the package etcd-server) and strace",
    commands: [
      ["etcd", "--version"],
      ["strace", "--version"],
    ],
  },
  systemd: {
    needs: "systemd-nspawn (the package systemd-container), script, cgroup2, and npm in /usr",
    commands: [
      ["systemd-nspawn", "--version"],
      ["script", "--version"],
      ["env", "PATH=/usr/local/bin:/usr/bin", "npm", "--version"],
      ["unshare", "--mount", "mount", "-t", "cgroup2", "cgroup2", "/sys/fs/cgroup"],
    ],
  },
  "mount namespaces": {
    needs: "root, unshare, nsenter and mount(8)",
    commands: [
      ["nsenter", "--version"],
      ["unshare", "--mount", "mount", "-t", "tmpfs", "tmpfs", "/mnt"],
    ],
  },
  mounts: {
    needs: "root, mount(8) with loop devices, mkfs.ext4 and fallocate",
    commands: [
      ["fallocate", "--version"],
      // Mount in a separate mount namespace, which disappears with the probe.
      [
        "unshare",
        "--mount",
        "sh",
        "-ec",
        'image=$(mktemp); trap "rm $image" EXIT; truncate -s 8M $image; mkfs.ext4 -q $image; mount -o loop $image /mnt',
      ],
    ],
  },
};

/** Returns why the machine lacks a capability, or undefined if it has it. */
export function lacks(capability: Capability): string | undefined {
  const { needs, commands } = PROBES[capability];
  for (const [command = "", ...args] of commands) {
    const { status, stderr, error } = spawnSync(command, args, { encoding: "utf8" });
    if (status !== 0) return `it needs ${needs}: ${(error?.message ?? stderr).trim()}`;
  }
  return undefined;
}

/** Reports a test as skipped for a missing prerequisite. Throws instead with ROBUSTNESS_MACHINE=required. */
export function skipOrFail(what: string, reason: string): void {
  if (process.env["ROBUSTNESS_MACHINE"] === "required") throw new Error(`cannot test ${what}: ${reason}`);
  console.warn(`SKIPPED: ${what}; ${reason}`);
}

/** True when the machine has the capability. Otherwise calls `skipOrFail`. */
export function canTest(what: string, capability: Capability): boolean {
  const reason = lacks(capability);
  if (reason !== undefined) skipOrFail(what, reason);
  return reason === undefined;
}
