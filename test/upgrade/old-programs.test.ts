import { join } from "node:path";
import { connect, fetchStatus, operate, parseAddress } from "@ringtide/client";
import { eventually } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { publishAs } from "../support/mqtt-publisher.ts";
import { runScript } from "../support/scripts.ts";
import { nodesOfRelease, releasedNodes } from "./support/released-nodes.ts";
import { ReleasedPrograms } from "./support/released-programs.ts";

const RELEASE_5 = "f7d665ff";
const RELEASE_6 = "baef76a0c";
const SINGLE_NODE = ["--default_replica_num", "1"];
const TOO_OLD = { code: "RELEASE_TOO_OLD" };

async function valuesAt({ rpc }: NodeProcess, sql: string): Promise<readonly unknown[]> {
  const session = await connect({ addresses: [rpc] });
  try {
    return (await (await session.execute(sql)).toArray()).flatMap(({ values }) => values);
  } finally {
    await session.close();
  }
}

it.each(["c8c11993", RELEASE_5])(
  "the library and the tools refuse a node of %s, but show its status",
  async (release) => {
    const { home, nodes } = await releasedNodes(release, 1);
    const [node] = nodes as [NodeProcess];
    await node.startAs("released", SINGLE_NODE);
    const address = parseAddress(node.rpc);
    await expect(connect({ addresses: [node.rpc] })).rejects.toMatchObject(TOO_OLD);
    await expect(operate(address, { do: "drain" })).rejects.toMatchObject(TOO_OLD);
    const { err } = await runScript("backup.sh", ["-p", String(address.port), "--to", join(home, "backups")]);
    expect(err).toContain("needs nodes of release 0.6.0 or later");
    const [status] = (await fetchStatus(address)).nodes;
    expect(status).toMatchObject({ alive: true });
    expect(status?.drains).not.toBe(true);
  },
);

it("sync refuses a target of 0.5.0 and one that is held there, and delivers after its upgrade", async () => {
  const { home, nodes } = await releasedNodes(RELEASE_5, 1);
  const [old] = nodes as [NodeProcess];
  const [source] = (await releasedNodes(RELEASE_6, 1)).nodes as [NodeProcess];
  await Promise.all([old.startAs("released", SINGLE_NODE), source.startAs("today", SINGLE_NODE)]);
  await valuesAt(source, "INSERT INTO root.plant.d(time, s) VALUES (1, 1.5)");
  const send = async (): Promise<string> => {
    const target = ["--server_ip", "127.0.0.1", "--server_port", String(parseAddress(old.sync).port)];
    const flags = ["--once", "--home", home, "--data_dirs", source.dataDirectory, "--target_path", "root.far"];
    return (await runScript("start-sync-client.sh", [...flags, ...target])).err;
  };
  expect(await send()).toContain("is too old, because it supports only sync protocol 3");
  await old.kill();

  const programs = new ReleasedPrograms(RELEASE_6);
  onTestFinished(() => programs.remove());
  const [target] = nodesOfRelease(programs, home, [old.spec.ports]) as [NodeProcess];
  onTestFinished(async () => void (await target.kill()));
  await target.startAs("released", [...SINGLE_NODE, "--hold_upgrade_at", "0.5.0"]);
  expect(await send()).toContain("is too old, because its cluster still uses sync protocol 3");
  // The library and the tools work with this node.
  expect(await valuesAt(target, "SHOW DATABASES")).toEqual([]);
  await operate(parseAddress(target.rpc), { do: "groups" });
  await target.kill();

  await target.startAs("released", SINGLE_NODE);
  await eventually("the target accepts the client", async () => !(await send()).includes("is too old"));
  expect(await valuesAt(target, "SELECT s FROM root.far.plant.d")).toEqual([1.5]);
});

it("a rule of 0.6.0 with compat=0.4.0 still overwrites, and doctor names it until it is saved again", async () => {
  const [node] = (await releasedNodes(RELEASE_6, 1)).nodes as [NodeProcess];
  const flags = [...SINGLE_NODE, "--mqtt_port", String(node.spec.ports.mqtt)];
  const address = parseAddress(node.rpc);
  const stored = { topics: "#", settings: ["time=ts", "compat=0.4.0"] };
  await node.startAs("released", flags);
  await expect.poll(() => operate(address, { do: "setMqttRule", ...stored })).toHaveProperty("after");
  await node.kill();

  await node.startAs("today", flags);
  const migrated = { topics: "#", settings: ["time=ts", "overwrite"] };
  expect(await operate(address, { do: "mqttRules" })).toEqual({ rules: [migrated] });
  for (const v of [1, 2]) {
    const payload = JSON.stringify({ ts: 1_700_000_000_000, v });
    expect(await publishAs(parseAddress(node.mqtt), "root", "root", payload, "meter")).toBe(0);
  }
  expect(await valuesAt(node, "SELECT v FROM root.mqtt.meter")).toEqual([2]);
  const named = async (): Promise<readonly unknown[]> =>
    (await operate(address, { do: "doctor" })).problems.filter(({ problem }) => problem === "mqtt-rule-migrated");
  expect(await named()).toMatchObject([{ fix: expect.stringContaining('mqtt-rule "#" time=ts overwrite') }]);
  await expect(operate(address, { do: "setMqttRule", ...stored })).rejects.toThrow("no longer supported");
  expect(await operate(address, { do: "setMqttRule", ...migrated })).toEqual({ before: stored, after: migrated });
  expect(await named()).toEqual([]);
});
