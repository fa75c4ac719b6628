import {
  agreementKeys,
  checkStart,
  type ErrorCode,
  loadConfig,
  RingtideError,
  type StartChecks,
} from "@ringtide/common";
import { describe, expect, it } from "vitest";

function config(flags: Record<string, string> = {}) {
  return loadConfig({ clusterText: "", engineText: "", clusterFile: "c", engineFile: "e", flags }).config;
}

async function start(flags: Record<string, string>, checks: Partial<StartChecks> = {}): Promise<string> {
  const given: StartChecks = { mode: "seed", firstFormation: true, resolves: async () => true, ...checks };
  try {
    await checkStart(config(flags), given);
    return "starts";
  } catch (error) {
    if (error instanceof RingtideError) return `${error.code}: ${error.message}`;
    throw error;
  }
}

describe("checks at start", () => {
  it("accept the defaults", async () => {
    expect(await start({})).toBe("starts");
  });

  it("accept seed_nodes=self with any replication factor, but not for a node that joins", async () => {
    expect(await start({ seed_nodes: "self", cluster_rpc_ip: "10.0.0.1", default_replica_num: "5" })).toBe("starts");
    expect(await start({ seed_nodes: "self" }, { mode: "add" })).toMatch(/^CONFIG_CONFLICT: .* no cluster to join/);
    expect(await start({ seed_nodes: "self" }, { mode: "add", firstFormation: false })).toBe("starts");
  });

  const elsewhere = { cluster_rpc_ip: "10.0.0.1", seed_nodes: "10.0.0.2:9003:40010:55560" };
  const refused: readonly (readonly [what: string, flags: Record<string, string>, code: ErrorCode, parts: string[]])[] =
    [
      [
        "fewer seeds than a quorum of the replicas",
        { seed_nodes: "127.0.0.1:9003:40010:55560" },
        "CONFIG_CONFLICT",
        ["1 nodes", "quorum 2", "default_replica_num 3"],
      ],
      [
        "a repeated seed",
        { seed_nodes: "127.0.0.1:9003:40010:55560,127.0.0.1:9003:40010:55560" },
        "CONFIG_CONFLICT",
        ["127.0.0.1:9003:40010:55560 twice"],
      ],
      [
        "two seeds on one port",
        { seed_nodes: "127.0.0.1:9003:40010:55560,127.0.0.1:9004:40012:55561" },
        "CONFIG_CONFLICT",
        ["127.0.0.1:9003:40010:55560", "127.0.0.1:9004:40012:55561", "port 9004"],
      ],
      [
        "a seed that uses a port twice",
        { seed_nodes: "127.0.0.1:9003:9004:55560" },
        "CONFIG_CONFLICT",
        ["127.0.0.1:9003:9004:55560", "port 9004 twice"],
      ],
      [
        "this node not among the seeds",
        { cluster_rpc_port: "55999" },
        "CONFIG_CONFLICT",
        ["127.0.0.1:9003:40010:55999", "127.0.0.1:9007:40014:55562"],
      ],
      [
        "loopback and real addresses mixed",
        { cluster_rpc_ip: "10.0.0.1" },
        "CONFIG_CONFLICT",
        ["10.0.0.1", "127.0.0.1:9003"],
      ],
      [
        "an address that nobody can reach",
        { cluster_rpc_ip: "0.0.0.0" },
        "CONFIG_CONFLICT",
        ["0.0.0.0", "bind_address"],
      ],
    ];
  for (const [what, flags, code, parts] of refused) {
    it(`refuse ${what}`, async () => {
      const outcome = await start(flags);
      expect(outcome).toMatch(new RegExp(`^${code}: `));
      for (const part of parts) expect(outcome).toContain(part);
    });
  }

  it("refuse a bind_address that does not resolve, but leave the names of nodes to be waited for", async () => {
    const flags = { cluster_rpc_ip: "a.example", seed_nodes: "a.example:9003:40010:55560,b.example:9003:40010:55560" };
    const none = { resolves: async () => false };
    expect(await start(flags, none)).toBe("starts");
    expect(await start({ ...flags, bind_address: "a.example" }, none)).toBe("starts");
    expect(await start({ ...flags, bind_address: "c.example" }, none)).toMatch(/^HOST_UNRESOLVED: .*'c\.example'/);
  });

  it("ignore the seed list if the directory has an identity", async () => {
    expect(await start(elsewhere, { firstFormation: false, resolves: async (host) => host === "10.0.0.1" })).toBe(
      "starts",
    );
  });

  it("accept a joining node that is no seed", async () => {
    expect(await start(elsewhere, { mode: "add" })).toBe("starts");
    expect(await start(elsewhere)).toMatch(/^CONFIG_CONFLICT/);
  });
});

describe("agreement between nodes", () => {
  it("covers the keys that must match, with the seed-only keys only when a cluster forms", () => {
    const always = [
      "cluster_name",
      "lease_reads",
      "partition_interval",
      "raft_log_buffer_size",
      "rpc_compression_enable",
      "slot_count",
      "slot_salt",
      "slot_strategy",
      "timestamp_precision",
    ];
    expect(Object.keys(agreementKeys(config(), "join")).sort()).toEqual(always);
    expect(Object.keys(agreementKeys(config(), "form")).sort()).toEqual(
      [...always, "default_replica_num", "seed_nodes"].sort(),
    );
  });
});
