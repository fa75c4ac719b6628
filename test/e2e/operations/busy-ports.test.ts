import { execFile, spawnSync } from "node:child_process";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import { skipOrFail } from "../../robustness/support/capabilities.ts";

/** Each scenario has a network namespace of its own, where it can choose the ports of outgoing connections. */
const IN_NAMESPACE = ["--net", "sh", "-ec", 'ip link set lo up; exec "$@"', "sh"];
const hasNamespaces = spawnSync("unshare", [...IN_NAMESPACE, "true"]).status === 0;
if (!hasNamespaces) skipOrFail("ports that outgoing connections hold", "it needs root, unshare and iproute2");

async function outcomeOf(...scenario: readonly string[]): Promise<string> {
  const program = [process.execPath, `${import.meta.dirname}/busy-ports-scenarios.ts`, ...scenario];
  return (await promisify(execFile)("unshare", [...IN_NAMESPACE, ...program])).stdout.trim();
}

it.runIf(hasNamespaces)("a node waits for each port that an outgoing connection holds", async () => {
  expect(await outcomeOf("start")).toBe("waited for 18080, 40010, 55560, 6667; ready; exit code 0");
});

it.runIf(hasNamespaces)("SIGTERM ends that wait", async () => {
  expect(await outcomeOf("stop")).toBe("waited for 18080; exit code 0");
});

it.runIf(hasNamespaces)(
  "the check of --base-port waits too, also if a server has that port on another address",
  async () => {
    expect(await outcomeOf("base-port")).toMatch(/:40010 is in use by an outgoing connection.*\nexit code 0$/);
  },
);

it.runIf(hasNamespaces).each(["start", "restart 1"])(
  "local-cluster.sh %s returns only when the node has opened all its ports",
  async (command) => {
    expect(await outcomeOf("late-port", command)).toBe("waited; exit code 0");
  },
);

it.runIf(hasNamespaces)("a port that has a listener fails without a wait", async () => {
  expect(await outcomeOf("listener")).toMatch(/^(ADDRESS_IN_USE: \S+ is in use by another program.*\n?){4}$/);
});

it.runIf(hasNamespaces).each(["plain", "tls", "grpc-js", "own-port"])(
  "a client that is given a server's port frees it immediately: %s",
  async (kind) => {
    expect(await outcomeOf("client", kind)).toBe("NET_UNREACHABLE; the port is free");
  },
);
