/** Runs mosquitto and its client against a real node, with the statements and the configuration of the manual. */
import { execFile, spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { promisify } from "node:util";
import type { LocalClusterState } from "@ringtide/cli";
import { connect, type Session } from "@ringtide/client";
import { amount, eventually, SEED, SeededRandom } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { endTestCluster, NO_TIMEOUTS, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { urlOf } from "../http/support.ts";
import { oddMessages, randomProperties } from "./mosquitto-messages.ts";
import { BridgedBroker, type Sent } from "./mosquitto-support.ts";

const MANUAL = readFileSync(new URL("../../../docs/mqtt.md", import.meta.url), "utf8");
const blockOf = (language: string): string => MANUAL.split(`\`\`\`${language}\n`)[1]?.split("```")[0] ?? "";
const run = promisify(execFile);
const range = (count: number): number[] => Array.from({ length: count }, (_, i) => i);

const VERSIONS = ["mqttv311", "mqttv50"] as const;
const BRIDGES = VERSIONS.flatMap((version) => ([0, 1, 2] as const).map((qos) => [version, qos] as const));

const missing = ["mosquitto", "mosquitto_pub"].filter((program) => spawnSync(program, ["--help"]).error !== undefined);
if (missing.length > 0) {
  const problem = `${missing.join(" and ")} not found on the PATH: install mosquitto and mosquitto-clients`;
  if (process.env["MOSQUITTO"] === "required") throw new Error(problem);
  console.warn(`SKIPPED: ${problem}`);
}

describe.skipIf(missing.length > 0)("mosquitto", () => {
  let cluster: LocalClusterState;
  let session: Session;
  let nodePort: string;

  beforeAll(async () => {
    cluster = await startTestCluster({ nodes: 1 });
    nodePort = cluster.nodes[0]?.mqtt?.split(":")[1] ?? "";
    session = await connect({ addresses: rpcAddresses(cluster), user: "root", password: "root", ...NO_TIMEOUTS });
    for (const statement of blockOf("sql").trim().split("\n")) await session.execute(statement);
  });

  afterAll(async () => {
    await session?.close();
    await endTestCluster(cluster);
  });

  async function valuesOf(device: string, measurement: string): Promise<unknown[]> {
    const series = await session.execute(`SHOW TIMESERIES root.mqtt.${device}.${measurement}`);
    if ((await series.toArray()).length === 0) return [];
    const rows = await (await session.execute(`SELECT ${measurement} FROM root.mqtt.${device}`)).toArray();
    return rows.map(({ values }) => values[0]);
  }

  async function counted(name: string): Promise<number> {
    const metrics = await (await fetch(`${urlOf(cluster)}/metrics`)).text();
    return Number(new RegExp(`^ringtide_protocol_.*"mqtt".*"${name}".* (\\d+)$`, "m").exec(metrics)?.[1] ?? 0);
  }

  function publish(port: string, flags: string) {
    return run("mosquitto_pub", ["-h", "127.0.0.1", "-p", port, ...flags.split(" ")]);
  }

  /** Starts the manual's bridge, but forwards with QoS 2 and without the prefix `sensors/`. */
  function startBroker(version: string, settings = ""): Promise<BridgedBroker> {
    const conf = blockOf("conf")
      .replace("mqttv50", version)
      .replace("restart_timeout 2", "restart_timeout 1")
      .replace("sensors/# out 1", '# out 2 sensors/ ""');
    return BridgedBroker.start(`queue_qos0_messages true\n${conf}${settings}\n`, Number(nodePort));
  }

  /** Waits until the series `v` of a device has a value. Fails as soon as the bridge reconnects by itself. */
  function arrival(broker: BridgedBroker, device: string, value: number, connections = 1): Promise<void> {
    return eventually(`${device} has the value ${value}`, async () => {
      expect(broker.connections, `connections of the bridge for ${device}:\n${broker.log}`).toBe(connections);
      return (await valuesOf(device, "v")).includes(value);
    });
  }

  it("mosquitto_pub writes as in the manual, and with every version and QoS", async () => {
    await run("sh", ["-c", blockOf("sh").replace("10.0.0.1", "127.0.0.1").replace("1883", nodePort)]);
    expect(await valuesOf("sensors.kitchen", "temperature")).toEqual([21.5]);
    for (const [i, how] of [
      "31 -q 1",
      "311 -q 0",
      "311 -q 1",
      "311 -q 2",
      "5 -q 0",
      "5 -q 1",
      "5 -q 2",
      "311 -r",
    ].entries())
      await publish(nodePort, `-V ${how} -t direct/v -m ${i}`);
    await eventually("all values are stored", async () => (await valuesOf("direct", "v")).length === 8);
    expect((await publish(nodePort, "-V 5 -q 1 -t direct/v -m text")).stderr).toMatch(/Payload format invalid/);
    await expect(publish(nodePort, "-u app -P wrong -t direct/v -m 1")).rejects.toThrow(/bad user name or password/);
  });

  it.each(VERSIONS)("the manual's bridge loses nothing while writes fail, with %s", async (version) => {
    const broker = await BridgedBroker.start(blockOf("conf").replace("mqttv50", version), Number(nodePort));
    await broker.open();
    const before = await counted("READ_ONLY");
    await session.execute("SET SYSTEM TO READONLY");
    // One topic takes only 1,000 messages without a time per second.
    await broker.publish(
      range(5000).map((v) => ({ topic: `sensors/${version}/d${v % 4}`, payload: `{"v":${v}}`, qos: 1 })),
    );
    await eventually("the node has tried to write", async () => (await counted("READ_ONLY")) > before);
    await session.execute("SET SYSTEM TO WRITABLE");
    for (const d of range(4)) {
      await arrival(broker, `sensors.${version}.d${d}`, 4996 + d);
      expect(await valuesOf(`sensors.${version}.d${d}`, "v")).toEqual(range(1250).map((i) => 4 * i + d));
    }
  });

  it.each(BRIDGES)(
    `no message blocks or multiplies later ones, with %s and QoS %i (seed ${SEED})`,
    async (version, qos) => {
      const random = new SeededRandom(SEED + 3 * VERSIONS.indexOf(version) + qos);
      const broker = await startBroker(version);
      const device = `good_${version}_${qos}`;
      const discarded = async () => [await counted("TABLET_TOO_LARGE"), await counted("NO_PERMISSION")];
      const before = await discarded();
      const rounds = amount(3, 30);
      let count = 0;
      for (const round of range(rounds)) {
        const messages = oddMessages(random).flatMap((odd): Sent[] => [
          { ...odd, qos, retain: round > 0 && random.chance(0.2), properties: randomProperties(random) },
          { topic: `sensors/${device}/v`, payload: `${count++}`, qos, properties: randomProperties(random) },
        ]);
        await broker.publish(messages);
        // The first round is a backlog, and the others are live.
        if (round === 0) await broker.open();
        await arrival(broker, device, count - 1);
      }
      expect(await valuesOf(device, "v")).toEqual(range(count));
      // Refusals are counted when their whole batch is written, and its values can be readable before that.
      await expect.poll(discarded).toEqual(before.map((earlier) => earlier + rounds));
    },
  );

  it("a bridge goes on after more rejected messages with QoS 2 than its send quota", async () => {
    const broker = await startBroker("mqttv50");
    await broker.open();
    for (const round of range(6)) {
      const bad = range(1000).map((): Sent => ({ topic: "sensors/bad", payload: Buffer.of(0xff), qos: 2 }));
      await broker.publish([...bad, { topic: "sensors/quota/v", payload: `${round}`, qos: 2 }]);
      await arrival(broker, "quota", round);
    }
    expect(await valuesOf("quota", "v")).toEqual(range(6));
  });

  it("a backlog of bare values on one topic is stored whole, with every version and QoS", async () => {
    const values = range(amount(2500, 50_000));
    const check = async ([version, qos]: (typeof BRIDGES)[number]) => {
      const broker = await startBroker(version, `keepalive_interval ${amount(60, 15)}`);
      const device = `backlog_${version}_${qos}`;
      const backlog = values.map((v): Sent => ({ topic: `sensors/${device}/v`, payload: `${v}`, qos }));
      await broker.publish([...backlog, { topic: `sensors/${device}_end/v`, payload: "1", qos }]);
      await broker.open();
      // mosquitto may have given up waiting for CONNACK while it queued the backlog.
      const { connections } = broker;
      await arrival(broker, `${device}_end`, 1, connections);
      await arrival(broker, device, values.length - 1, connections);
      expect(await valuesOf(device, "v"), device).toEqual(values);
    };
    await Promise.all(BRIDGES.map(check));
  });

  it("messages with QoS 2 are stored once if their PUBREC is lost", async () => {
    const check = async (version: string) => {
      const broker = await startBroker(version);
      const device = `once_${version}`;
      const message = (v: number): Sent => ({ topic: `sensors/${device}/v`, payload: `${v}`, qos: 2 });
      await broker.open();
      broker.dropsResponses = true;
      await broker.publish(range(10).map(message));
      await arrival(broker, device, 9);
      await broker.cut();
      await broker.open();
      await broker.publish([message(10)]);
      await arrival(broker, device, 10, 2);
      expect(await valuesOf(device, "v"), version).toEqual(range(11));
    };
    await Promise.all(VERSIONS.map(check));
  });

  it("retained messages are stored from a bridge's backlog and live, but not from its replay", async () => {
    const check = async (version: string, settings: string, qos: 0 | 1 | 2, device: string) => {
      const broker = await startBroker(version, settings);
      const send = (values: readonly number[], retain: boolean) =>
        broker.publish(values.map((v) => ({ topic: `sensors/${device}/v`, payload: `${v}`, qos, retain })));
      await broker.open();
      await send([0], false);
      await arrival(broker, device, 0);
      // The node cannot tell a first or repeated retained message with QoS 0 from a replay if it comes this early.
      await send(qos > 0 ? [-1, 1, 1, 2] : [-1, 1, 2], true);
      await arrival(broker, device, 2);
      // A later write shows that the acknowledgements are on their way. Without them, QoS 1 would repeat messages.
      await broker.publish([{ topic: `sensors/${device}_later/v`, payload: "1", qos }]);
      await arrival(broker, `${device}_later`, 1);
      await broker.cut();
      await send([3, 2, 4], true);
      await broker.open();
      await arrival(broker, device, 4, 2);
      await send([5], true);
      await arrival(broker, device, 5, 2);
      const values = (await valuesOf(device, "v")).filter((v) => qos > 0 || v !== -1);
      const expected = qos > 0 ? [0, -1, 1, 1, 2, 3, 2, 4, 5] : [0, 1, 2, 3, 2, 4, 5];
      expect(values, `${version}, ${settings}, QoS ${qos}`).toEqual(expected);
    };
    await Promise.all([
      ...BRIDGES.map(([version, qos], i) => check(version, "", qos, `retained${i}`)),
      check("mqttv311", "try_private false", 2, "public"),
      check("mqttv311", "try_private false\nnotifications false", 2, "quiet"),
      check("mqttv311", "notifications false\nbridge_attempt_unsubscribe false", 0, "bare"),
      check("mqttv50", "notification_topic bridge/state", 2, "custom"),
      check("mqttv50", "bridge_attempt_unsubscribe false", 2, "subscribed"),
    ]);
  });
});
