/** Runs mosquitto and its client against a real node, with the statements and the configuration of the manual. */
import { execFile, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir, userInfo } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import type { LocalClusterState } from "@ringtide/cli";
import { connect, type Session } from "@ringtide/client";
import { eventually, freePort } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { endTestCluster, NO_TIMEOUTS, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { urlOf } from "../http/support.ts";

const MANUAL = readFileSync(new URL("../../../docs/mqtt.md", import.meta.url), "utf8");
const blockOf = (language: string): string => MANUAL.split(`\`\`\`${language}\n`)[1]?.split("```")[0] ?? "";
const run = promisify(execFile);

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

  function publish(port: string, flags: string, input = "") {
    const running = run("mosquitto_pub", ["-h", "127.0.0.1", "-p", port, ...flags.split(" ")]);
    running.child.stdin?.end(input);
    return running;
  }

  /** Starts a broker with a bridge to the node. Returns its port once the bridge is connected. */
  async function startBroker(bridge: string): Promise<string> {
    const port = await freePort();
    const file = join(mkdtempSync(join(tmpdir(), "ringtide-mosquitto-")), "mosquitto.conf");
    const own = `user ${userInfo().username}\nlistener ${port} 127.0.0.1\nallow_anonymous true\n`;
    writeFileSync(file, own + bridge.replace("10.0.0.1:1883", `127.0.0.1:${nodePort}`));
    const before = await counted("systemTopicSkipped");
    const broker = spawn("mosquitto", ["-c", file], { stdio: "ignore" });
    const closed = once(broker, "close");
    onTestFinished(async () => {
      broker.kill();
      await closed;
    });
    await eventually("the bridge has sent its state", async () => {
      expect(broker.exitCode).toBeNull();
      return (await counted("systemTopicSkipped")) > before;
    });
    return String(port);
  }

  it("mosquitto_pub writes as in the manual, and with every version and QoS", async () => {
    await run("sh", ["-c", blockOf("sh").replace("10.0.0.1", "127.0.0.1").replace("1883", nodePort)]);
    expect(await valuesOf("sensors.kitchen", "temperature")).toEqual([21.5]);
    for (const [i, how] of ["31 -q 1", "311 -q 0", "311 -q 1", "311 -q 2", "5 -q 0", "5 -q 1"].entries())
      await publish(nodePort, `-V ${how} -t direct/v -m ${i}`);
    await eventually("all values are stored", async () => (await valuesOf("direct", "v")).length === 6);
    expect((await publish(nodePort, "-V 5 -q 1 -t direct/v -m text")).stderr).toMatch(/Payload format invalid/);
    await expect(publish(nodePort, "-u app -P wrong -t direct/v -m 1")).rejects.toThrow(/bad user name or password/);
  });

  it.each(["mqttv50", "mqttv311"])("the manual's bridge loses nothing while writes fail, with %s", async (version) => {
    const port = await startBroker(blockOf("conf").replace("mqttv50", version));
    const numbers = Array.from({ length: 5000 }, (_, i) => i);
    const before = await counted("READ_ONLY");
    await session.execute("SET SYSTEM TO READONLY");
    await publish(port, `-q 1 -l -t sensors/${version}`, numbers.map((v) => `{"v":${v}}\n`).join(""));
    await eventually("the node has tried to write", async () => (await counted("READ_ONLY")) > before);
    await session.execute("SET SYSTEM TO WRITABLE");
    await eventually("all values are stored", async () => (await valuesOf(`sensors.${version}`, "v")).length >= 5000);
    expect(await valuesOf(`sensors.${version}`, "v")).toEqual(numbers);
  });

  it("a bridge marks fresh retained messages, unless it is told not to", async () => {
    await publish(await startBroker(blockOf("conf")), "-q 1 -r -t sensors/kept/v -m 1");
    await eventually("the message is skipped", async () => (await counted("retainedSkipped")) === 1);
    const clearing = `${blockOf("conf")}remote_clientid second\nbridge_outgoing_retain false\n`;
    await publish(await startBroker(clearing), "-q 1 -r -t sensors/kept/v -m 2");
    await eventually("the value is stored", async () => (await valuesOf("sensors.kept", "v")).length > 0);
    expect(await valuesOf("sensors.kept", "v")).toEqual([2]);
  });
});
