import { appendFileSync, cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import type { NodePorts } from "@ringtide/cli";
import { connect } from "@ringtide/client";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { caughtUp } from "../../support/cluster.ts";
import { IotdbClient } from "../../support/iotdb-client.ts";
import { portsFor } from "../../support/ports.ts";
import { PROJECT, runScript, Script, temporaryDirectory } from "../../support/scripts.ts";

/*
 * Tests nodes that start with a typical iotdb-cluster.properties of IoTDB 0.13. The only changes are free ports and the
 * added cluster_rpc_port, which that release does not have.
 */
const home = temporaryDirectory();
let ports: readonly NodePorts[];
const nodes: Script[] = [];

const confOf = (node: number) => `${home}/conf${node}`;

beforeAll(async () => {
  ports = await portsFor(3);
  for (const [i, { meta, data, rpc: client }] of ports.entries()) {
    mkdirSync(confOf(i));
    cpSync(`${PROJECT}/conf/ringtide-engine.properties`, `${confOf(i)}/ringtide-engine.properties`);
    const lines = [
      "internal_ip=127.0.0.1",
      `internal_meta_port=${meta}`,
      `internal_data_port=${data}`,
      `cluster_rpc_port=${client}`,
      "cluster_info_public_port=6567",
      `seed_nodes=${ports.map((each) => `127.0.0.1:${each.meta}`).join(",")}`,
      "rpc_thrift_compression_enable=false",
      "default_replica_num=3",
      "heartbeat_interval_ms=1000",
      "election_timeout_ms=20000",
      "log_deletion_check_interval_second=60",
      "is_use_async_server=true",
      "enable_use_persist_log_on_disk_to_catch_up=false",
      "max_number_of_logs_per_fetch_on_disk=500",
    ];
    writeFileSync(`${confOf(i)}/iotdb-cluster.properties`, `${lines.join("\n")}\n`);
    const flags = { home: `${home}/${i}`, rpc_port: "0", http_port: "0" };
    mkdirSync(flags.home);
    nodes.push(new Script("start-node.sh", [confOf(i), ...Object.entries(flags).flatMap(([k, v]) => [`--${k}`, v])]));
  }
});

afterAll(async () => {
  for (const node of nodes) await node.end();
  rmSync(home, { recursive: true, force: true });
});

const addressOf = (node: number) => `127.0.0.1:${ports[node]?.rpc}`;

describe("nodes with the configuration of an IoTDB cluster", () => {
  it("form a cluster, and say what they do not follow", async () => {
    for (const node of nodes) await expect.poll(() => node.err).toMatch(/^ready: clients on 127\.0\.0\.1:\d+\n$/);
    await expect.poll(() => nodes[0]?.out).toContain("iotdb-cluster.properties:12: is_use_async_server has no effect");
    const session = await connect({ addresses: [addressOf(0)] });
    await session.execute("INSERT INTO root.ln.d1(time, s1) VALUES (1, 1.5)");
    await session.close();
  });

  it("support the arguments of IoTDB's nodetool", async () => {
    const ask = (...args: string[]) => runScript("nodetool.sh", ["-c", confOf(0), ...args]);
    const partition = await ask("partition", "-path", "root.ln.d1");
    expect(partition).toMatchObject({ code: 0, out: expect.stringMatching(/^device root\.ln\.d1\n/) });
    const schema = await ask("partition", "-path", "root.ln.d1", "-m");
    expect(schema.out).toMatch(/^device root\.ln\.d1 is in slot \d+ \(database root\.ln\)\n/);
    expect((await ask("host")).out).toMatch(/^node \d\n.*│ data\(1,0\) │/s);
    expect((await ask("host", "-a")).out).toMatch(/^┌.*│ data\(3,0\) │/s);
  });

  it("also serve Thrift clients on cluster_rpc_port", async () => {
    const nobody = IotdbClient.connect(addressOf(0), "V_0_13", { user: "", password: "" });
    await expect(nobody).rejects.toThrow("Authentication failed");
    const client = await IotdbClient.connect(addressOf(0), "V_0_13");
    await client.execute("INSERT INTO root.thrift.d1(time, s1) VALUES (1, 1.5)");
    const { columns, rows } = await client.execute("SELECT s1 FROM root.thrift.d1");
    expect([columns, rows?.times.length]).toEqual([["root.thrift.d1.s1"], 8]);
    const session = await connect({ addresses: [addressOf(0)] });
    const found = await session.execute("SELECT s1 FROM root.thrift.d1");
    expect(await found.toArray()).toHaveLength(1);
    await session.close();
    expect(nodes[0]?.out).not.toContain('"door":"rpc_port"');
    client.close();
  });

  it("write logs that nodetool prints without contacting them, one entry per line", async () => {
    const session = await connect({ addresses: [addressOf(0)] });
    await session.execute("INSERT INTO root.ln.d2(time, s1) VALUES (1, 'first\nmeta 1 \u001b[31mred')");
    await session.execute("CREATE USER ann 'secret of ann'");
    await session.close();
    await caughtUp([addressOf(0)]);
    const print = (...args: string[]) => runScript("nodetool.sh", ["log", "-path", `${home}/0/data/log`, ...args]);
    const { code, out, err } = await print();
    expect({ code, err }).toEqual({ code: 0, err: "" });
    expect(out).toMatch(/^meta +\d+ {2}term \d+ +createStorageGroup root\.ln$/m);
    expect(out).toMatch(/^data\(\d,0\) +\d+ {2}term \d+ +insertRows 1 row of root\.ln\.d2$/m);
    const detailed = await print("-d");
    expect(detailed.out).toContain('"value":"first\\nmeta 1 \\u001b[31mred"');
    expect(detailed.out).toMatch(/"kind":"createUser","user":"ann","credential":"not shown"/);
    const lines = (await print("--format", "json")).out.trim().split("\n");
    expect(lines).toHaveLength(out.trim().split("\n").length);
    expect(JSON.parse(lines[0] ?? "")).toMatchObject({ index: 1, term: 1 });
    expect((await runScript("nodetool.sh", ["log", "-path", home])).err).toMatch(/^DISK_NOT_FOUND: .* has no segment-/);
  });

  it("apply new limits, timeouts and log_level on LOAD CONFIGURATION, and list keys that need a restart", async () => {
    const session = await connect({ addresses: [addressOf(1)] });
    const load = async () =>
      (await (await session.execute("LOAD CONFIGURATION")).toArray()).map(({ values }) => values);
    const engineFile = `${confOf(1)}/ringtide-engine.properties`;
    const change = (changes: Record<string, string>) => {
      let text = readFileSync(engineFile, "utf8");
      for (const [key, value] of Object.entries(changes))
        text = text.replace(new RegExp(`^${key}=.*$`, "m"), `${key}=${value}`);
      writeFileSync(engineFile, text);
    };
    expect(await load()).toEqual([]);
    change({ query_timeout_ms: "many" });
    await expect(load()).rejects.toMatchObject({ code: "CONFIG_INVALID_VALUE" });
    change({ query_timeout_ms: "30000", log_level: "error", memtable_close_bytes: "33554432" });
    appendFileSync(`${confOf(1)}/iotdb-cluster.properties`, "max_sessions_per_user=1\n");
    expect(await load()).toEqual([
      ["max_sessions_per_user", "now"],
      ["memtable_close_bytes", "after a restart"],
      ["query_timeout_ms", "now"],
      ["log_level", "now"],
    ]);
    await expect(connect({ addresses: [addressOf(1)], retryTimeoutMs: 100 })).rejects.toThrow(
      /max_sessions_per_user is 1/,
    );
    await expect.poll(() => nodes[1]?.out.trim().split("\n").at(-1)).toContain("configuration reloaded");
    expect(await load()).toEqual([["memtable_close_bytes", "after a restart"]]);
    await session.close();
    const [host = "", port = ""] = addressOf(1).split(":");
    const { out } = await runScript("nodetool.sh", ["-h", host, "-p", port, "config"]);
    expect(out).toMatch(/^query_timeout_ms=30000 {2}# .*ringtide-engine\.properties:\d+$/m);
    expect(out).toMatch(/^memtable_close_bytes=67108864/m);
  });

  it("are tried in turn by nodetool and remove-node.sh when the first is down", async () => {
    await nodes[0]?.end();
    const ring = await runScript("nodetool.sh", ["-c", confOf(0), "ring"]);
    expect(ring).toMatchObject({ code: 0, err: `${addressOf(0)} is down; trying ${addressOf(1)}\n` });
    const named = await runScript("nodetool.sh", ["-h", `${addressOf(0)},${addressOf(2)}`, "ring"]);
    expect(named).toMatchObject({ code: 0, out: expect.stringMatching(/^Cluster default: /) });
    // A command that is meant for one specific node does not fail over.
    expect((await runScript("nodetool.sh", ["-c", confOf(0), "drain"])).err).toMatch(/^NET_UNREACHABLE: /);
    const removal = await runScript("remove-node.sh", ["-c", confOf(0), "127.0.0.1", "1"]);
    expect(removal).toMatchObject({ code: 1, out: "not found\n" });
    expect(removal.err).toMatch(/ is down; trying .*\nNODE_UNKNOWN: /s);
  });
});
