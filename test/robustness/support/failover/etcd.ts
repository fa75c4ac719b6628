import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually } from "@ringtide/testkit/testing";
import { EtcdClient } from "../../../../bench/support/etcd/client.ts";
import { EtcdCluster, PUT } from "../../../../bench/support/etcd/cluster.ts";
import { encodePut } from "../../../../bench/support/etcd/messages.ts";
import { atExit } from "../at-exit.ts";
import { Namespaces } from "../namespaces.ts";
import type { EndFault, Endpoint, System } from "./system.ts";

/**
 * A follower does not resend a put that it forwarded to a failed leader, and reports that only after 7 s. With a short
 * timeout, the stall shows when etcd can serve again.
 */
const PUT_TIMEOUT_MS = 500;
const READ_TIMEOUT_MS = 2000;

/** Starts three members. They run until this process exits. */
export async function startEtcd(): Promise<System> {
  const directory = mkdtempSync(join(tmpdir(), "ringtide-etcd-"));
  atExit(() => rmSync(directory, { recursive: true, force: true }));
  const network = new Namespaces();
  const cluster = new EtcdCluster();
  await cluster.start(directory, network);
  const { addresses, pids } = cluster;
  return {
    network,
    pids,
    logFiles: addresses.map((_, i) => `${directory}/etcd-${i + 1}.log`),
    endpoints: addresses.map((address, i) => endpointOf(address, i + 1)),
    leaders: async () => [await cluster.findLeader()],
    delaySyncs: (node, delayMs) => delaySyncs(pids[node - 1] as number, delayMs),
    recovered: async () => {
      for (const address of addresses)
        await eventually(`etcd at ${address} serves reads`, () =>
          storedKeys(address).then(
            () => true,
            () => false,
          ),
        );
    },
    storedRows: (node) => storedKeys(addresses[node - 1] as string),
  };
}

/** A batch is one put, whose value equals its key. */
function endpointOf(address: string, node: number): Endpoint {
  const keyOf = (batch: number): string => `failover/${node}/${batch}`;
  return {
    protocol: "put",
    node,
    isPinned: true,
    rowsOf: (batch) => [keyOf(batch)],
    connect: () => {
      const client = new EtcdClient(address);
      return {
        write: (batch) => {
          const key = Buffer.from(keyOf(batch));
          return client.call(PUT, encodePut(key, key), AbortSignal.timeout(PUT_TIMEOUT_MS));
        },
        close: () => client.close(),
      };
    },
  };
}

/** The read is linearizable: the member catches up first, and then responds from its own store. */
async function storedKeys(address: string): Promise<Set<string>> {
  const body = JSON.stringify({ key: btoa("failover/"), range_end: btoa("failover0") });
  const signal = AbortSignal.timeout(READ_TIMEOUT_MS);
  const response = await fetch(`http://${address}/v3/kv/range`, { method: "POST", body, signal });
  if (!response.ok) throw new Error(`etcd at ${address}: status ${response.status}, ${await response.text()}`);
  const { kvs = [] } = (await response.json()) as { kvs?: { key: string; value: string }[] };
  return new Set(kvs.filter(({ key, value }) => key === value).map(({ key }) => atob(key)));
}

/** Go programs bypass the C library, so a preloaded library cannot delay their syncs. strace can. */
async function delaySyncs(pid: number, delayMs: number): Promise<EndFault> {
  const calls = "fsync,fdatasync";
  const args = ["-f", "-p", String(pid), "-e", `trace=${calls}`, "-e", `inject=${calls}:delay_exit=${delayMs}ms`];
  const strace = spawn("strace", [...args, "-o", "/dev/null"], { stdio: ["ignore", "ignore", "pipe"] });
  const cancelCleanup = atExit(() => strace.kill("SIGKILL"));
  const exited = once(strace, "exit");
  let output = "";
  strace.stderr.on("data", (text: Buffer) => {
    output += text.toString();
  });
  await eventually("strace has attached to etcd", () => {
    if (strace.exitCode !== null) throw new Error(`strace cannot delay the syncs of etcd: ${output}`);
    return output.includes("attached");
  });
  return async () => {
    strace.kill("SIGTERM");
    await exited;
    cancelCleanup();
  };
}
