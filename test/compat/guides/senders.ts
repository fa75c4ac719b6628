import assert from "node:assert/strict";
import { once } from "node:events";
import { createConnection } from "node:net";
import { freePort } from "@ringtide/testkit/testing";
import { NODE_KIT, PYTHON, TELEGRAF } from "./kits.ts";
import { deployFlow } from "./node-red.ts";
import { blockOf, Program, type Site, statementsOf, until } from "./site.ts";

/** Each sender runs an example of the manual, which writes a temperature of 21.5 and a humidity of 40. */
export interface Sender {
  /** Also the name of its station. */
  readonly name: string;
  /** Programs that must be on the PATH. */
  readonly needs: readonly string[];
  /** The device that it writes. */
  readonly device: string;
  /** What it does with a row while the cluster cannot write. "reports" drops the row and prints an error. */
  readonly inOutage: "retries" | "reports" | "drops silently";
  /** What it prints about a value that was rejected. Undefined if it prints nothing. */
  readonly onBadValue: RegExp | undefined;
  readonly start: (site: Site) => Promise<Started>;
}

export interface Started {
  /** Hands one row to the program, and returns the process that sends it. */
  readonly send: () => Promise<Program>;
  /** The process, if one serves all rows. */
  readonly service?: Program;
  /** Checks what else the guide promises. */
  readonly more?: () => Promise<void>;
}

const NAMES_SERIES = /temperature/;
const lineDevice = (name: string): string => `root.plant.weather.station:${name}`;
const mqttDevice = (name: string): string => `root.mqtt.weather.${name}`;

/** For each language, the tool that it needs and the command that runs a script. */
export const LANGUAGES = {
  curl: (code: string) => ["bash", "-c", code],
  mosquitto_pub: (code: string) => ["bash", "-c", code],
  python3: (code: string) => [PYTHON, "-c", code],
  npm: (code: string) => [process.execPath, "--input-type=module", "-e", code],
};

function script(name: string, heading: string, tool: keyof typeof LANGUAGES, inOutage: Sender["inOutage"]): Sender {
  const example = blockOf("connect.md", heading);
  const start = async (site: Site): Promise<Started> => {
    const run = (code: string) =>
      new Program(LANGUAGES[tool](site.adapt(code, name)), tool === "npm" ? NODE_KIT : site.directory);
    const read = async () => {
      const curl = run(blockOf("connect.md", "Read"));
      await curl.ended();
      assert.match(curl.output, /^curl,21\.5\r?$/m);
    };
    return { send: async () => run(example), ...(tool === "curl" && { more: read }) };
  };
  const device = example.includes("1883") ? mqttDevice(name) : lineDevice(name);
  return { name, needs: [tool], device, inOutage, onBadValue: NAMES_SERIES, start };
}

/** Runs the guide's inputs and one output. An additional input receives the rows of the checks. */
function telegraf(output: string): Sender {
  const name = `telegraf_${output}`;
  const isIotdb = output === "iotdb";
  const start = async (site: Site): Promise<Started> => {
    const port = await freePort();
    const own = `[agent]\ninterval = "2s"\nflush_interval = "2s"\nhostname = "web1"\n
      [[inputs.socket_listener]]\nservice_address = "tcp://127.0.0.1:${port}"\n`;
    const guide = blockOf("telegraf.md", "Collect metrics") + site.adapt(blockOf("telegraf.md", `Output ${output}`));
    const service = new Program([TELEGRAF, site.file(`${name}.conf`, own + guide)], site.directory);
    await service.says(/Listening on/);
    const send = async () => {
      const line = `weather,station=${name} temperature=21.5,humidity=40 ${Date.now()}000000\n`;
      await once(createConnection(port, "127.0.0.1").end(line), "close");
      return service;
    };
    const more = async () => {
      const device = isIotdb ? "root.telegraf.cpu.`cpu-total`.web1" : "root.telegraf.cpu.cpu:cpu-total.host:web1";
      await until("the CPU metrics arrive", async () => (await site.valuesOf(device, "usage_idle")).length > 0);
      assert.doesNotMatch(service.output, / E! | W! \[outputs/);
      for (const sql of isIotdb ? [] : statementsOf(blockOf("telegraf.md", "Query the metrics")))
        assert.equal((await site.sql(sql)).length, 1, sql);
    };
    return { send, service, more };
  };
  return isIotdb
    ? {
        name,
        needs: ["go"],
        device: `root.telegraf.weather.web1.${name}`,
        inOutage: "drops silently",
        onBadValue: undefined,
        start,
      }
    : {
        name,
        needs: ["go"],
        device: `root.telegraf.weather.host:web1.station:${name}`,
        inOutage: "retries",
        onBadValue: NAMES_SERIES,
        start,
      };
}

function nodeRed(name: string, heading: string, traits: Pick<Sender, "device" | "inOutage" | "onBadValue">): Sender {
  return { name, needs: ["npm", "unshare"], start: (site) => deployFlow(site, name, heading), ...traits };
}

/** A broker with the guide's bridge, to which a sensor publishes. */
const BRIDGE: Sender = {
  name: "mosquitto_bridge",
  needs: ["mosquitto", "mosquitto_pub"],
  device: "root.mqtt.sensors.mosquitto_bridge",
  inOutage: "retries",
  onBadValue: undefined,
  async start(site) {
    const port = await freePort();
    const own = `listener ${port} 127.0.0.1\nallow_anonymous true\nuser root\nlog_type all\n`;
    const file = site.file(
      "mosquitto.conf",
      own + site.adapt(blockOf("mqtt.md", "Forward from mosquitto", /^connection /m)),
    );
    const service = new Program(["mosquitto", "-c", file], site.directory);
    await service.says(/Received CONNACK/);
    const send = async () => {
      const reading = JSON.stringify({ time: Date.now(), temperature: 21.5, humidity: 40 });
      const flags = ["-h", "127.0.0.1", "-p", String(port), "-q", "1", "-t", "sensors/mosquitto_bridge", "-m", reading];
      await new Program(["mosquitto_pub", ...flags], site.directory).ended();
      return service;
    };
    return { send, service };
  },
};

export const SENDERS: readonly Sender[] = [
  script("curl", "Write", "curl", "retries"),
  script("python_v1", "influxdb for Python", "python3", "reports"),
  script("python_v2", "influxdb-client for Python", "python3", "retries"),
  script("node_v1", "influx for Node.js", "npm", "reports"),
  script("node_v2", "@influxdata/influxdb-client for Node.js", "npm", "retries"),
  script("node_v3", "@influxdata/influxdb3-client for Node.js", "npm", "reports"),
  script("mosquitto_pub", "mosquitto_pub", "mosquitto_pub", "reports"),
  { ...script("node_mqtt", "mqtt for Node.js", "npm", "retries"), onBadValue: /Payload format invalid/ },
  script("paho_mqtt", "paho-mqtt for Python", "python3", "retries"),
  BRIDGE,
  telegraf("influxdb_v2"),
  telegraf("influxdb"),
  telegraf("iotdb"),
  nodeRed("node_red_mqtt", "MQTT", { device: mqttDevice("node_red_mqtt"), inOutage: "retries", onBadValue: undefined }),
  nodeRed("node_red_influxdb", "InfluxDB", {
    device: lineDevice("node_red_influxdb"),
    inOutage: "retries",
    onBadValue: NAMES_SERIES,
  }),
];
