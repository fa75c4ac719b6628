/** While a cluster cannot write, HTTP senders get 503 with Retry-After and MQTT senders get no acknowledgement. */
import { connect, type Session } from "@ringtide/client";
import { checksSpeed, eventually, freePort, letTimePass } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { send } from "../../e2e/http/support.ts";
import { httpUrlOf, mqttAddressOf, ProtocolCluster } from "../../robustness/support/protocol-cluster.ts";
import { NO_TIMEOUTS } from "../../support/cluster.ts";
import { IotdbClient } from "../../support/iotdb-client.ts";
import { Publisher } from "../../support/mqtt-publisher.ts";
import { writeRequest } from "../../support/prometheus-messages.ts";

const TIME = 1_700_000_000_000;
/** An acknowledgement that is wrongly sent would arrive within this time. */
const SILENCE_MS = 1000;

let nodes: ProtocolCluster;
let session: Session;
beforeAll(async () => {
  nodes = await ProtocolCluster.start({}, { max_statements_per_user: "1", rpc_port: String(await freePort()) });
  session = await connect({ addresses: [nodes.cluster.node(1).rpc], ...NO_TIMEOUTS });
  await session.execute("CREATE DATABASE root.mqtt");
  await session.execute("INSERT INTO root.mqtt.first(time, v) VALUES (1, 1.5)");
  await nodes.cluster.caughtUp();
});
afterAll(async () => {
  await session?.close();
  await nodes?.cluster.end();
});

interface Cause {
  readonly name: string;
  /** The node that gets the writes. Default: 1. */
  readonly node?: number;
  /** What the responses must say. */
  readonly says: RegExp;
  /** Returns the function that ends the fault. */
  readonly begin: () => Promise<() => Promise<unknown>>;
}

async function fill(numbers: readonly number[]): Promise<() => Promise<unknown>> {
  const full = numbers.map((number) => nodes.cluster.node(number));
  await Promise.all(full.map((node) => node.order({ full: true })));
  return async () => {
    await Promise.all(full.map((node) => node.order({})));
    await nodes.cluster.haveRoom();
  };
}

const CAUSES: readonly Cause[] = [
  {
    name: "read-only mode",
    says: /read-only/,
    begin: async () => {
      await session.execute("SET SYSTEM TO READONLY");
      return () => session.execute("SET SYSTEM TO WRITABLE");
    },
  },
  {
    name: "overload",
    says: /max_statements_per_user|not committed/,
    node: 2,
    // An open cursor counts against the user's limit, so writes wait for room.
    begin: async () => {
      const reader = await IotdbClient.connect(`127.0.0.1:${nodes.cluster.node(2).spec.flags["rpc_port"]}`, "V_0_13");
      const { status } = await reader.execute("SELECT count(v) FROM root.mqtt.first GROUP BY ([0, 100000), 1ms)", 1);
      expect(status.code).toBe(200);
      return async () => reader.close();
    },
  },
  { name: "full disks on the other nodes", says: /space|disk|not committed/, begin: () => fill([2, 3]) },
  { name: "full disks on all nodes", says: /space|disk|not committed/, begin: () => fill([1, 2, 3]) },
  {
    name: "no leader",
    says: /leader/,
    begin: async () => {
      const others = nodes.cluster.nodes.slice(1);
      await Promise.all(others.map((node) => node.kill()));
      await eventually("no group has a leader", async () =>
        (await nodes.cluster.status()).groups.every(({ leader }) => leader === 0),
      );
      return () => nodes.start(others);
    },
  },
];

/** One request for each route that inserts. Each writes one point to a series of its own. */
function requestsFor(name: string): readonly (readonly [path: string, body: string | Uint8Array])[] {
  const device = `root.mqtt.${name}`;
  const tablet = { device, timestamps: [TIME], measurements: ["tablet"], data_types: ["DOUBLE"], values: [[1.5]] };
  const records = {
    devices: [device],
    timestamps: [TIME],
    measurements_list: [["records"]],
    data_types_list: [["DOUBLE"]],
    values_list: [[1.5]],
  };
  return [
    ["/write?db=mqtt", `${name} v1=1.5 ${TIME}000000`],
    ["/api/v2/write?bucket=mqtt", `${name} v2=1.5 ${TIME}000000`],
    ["/api/v3/write_lp?db=mqtt", `${name} v3=1.5 ${TIME}000000`],
    ["/api/v1/write?db=mqtt", writeRequest([{ labels: { __name__: name }, samples: [[TIME, 1.5]] }])],
    ["/rest/v2/insertTablet", JSON.stringify({ ...tablet, is_aligned: false })],
    ["/rest/v2/insertRecords", JSON.stringify({ ...records, is_aligned: false })],
    ["/rest/v2/nonQuery", JSON.stringify({ sql: `INSERT INTO ${device}(time, statement) VALUES (${TIME}, 1.5)` })],
  ];
}

async function post(url: string, path: string, body: string | Uint8Array) {
  const sinceMs = performance.now();
  const answer = await send(url + path, body, { "content-type": "application/json" });
  return { ...answer, path, tookMs: Math.round(performance.now() - sinceMs) };
}

it.each(CAUSES)("senders keep their data, and can write it afterwards: $name", async (cause) => {
  const { name, says, begin } = cause;
  const node = nodes.cluster.node(cause.node ?? 1);
  const device = name.replaceAll(/\W/g, "_");
  const requests = requestsFor(device);
  const end = await begin();
  const reasonCodes: number[] = [];
  try {
    for (const protocolVersion of [4, 5] as const) {
      const publisher = new Publisher(mqttAddressOf(node), {
        clientId: `${device}${protocolVersion}`,
        protocolVersion,
        acknowledged: (_, reasonCode) => reasonCodes.push(reasonCode),
      });
      onTestFinished(() => publisher.close());
      expect(await publisher.accepted).toBe(true);
      publisher.publish(device, JSON.stringify({ time: TIME, [`mqtt${protocolVersion}`]: 1.5 }), 1);
    }
    const answers = await Promise.all(requests.map(([path, body]) => post(httpUrlOf(node), path, body)));
    console.log(`${name}: ${answers.map(({ tookMs }) => tookMs).join(", ")} ms; ${answers[0]?.text}`);
    for (const { path, status, headers, text, tookMs } of answers) {
      expect([status, headers.has("retry-after"), text], path).toEqual([503, true, expect.stringMatching(says)]);
      if (checksSpeed) expect(tookMs, path).toBeLessThan(4000);
    }
    await letTimePass(SILENCE_MS);
    expect(reasonCodes).toEqual([]);
  } finally {
    await end();
  }

  for (const [path, body] of requests)
    await eventually(
      `${path} is no longer refused`,
      async () => (await post(httpUrlOf(node), path, body)).status !== 503,
    );
  await eventually("the node acknowledges the messages that it has kept", async () => reasonCodes.length === 2);
  expect(reasonCodes).toEqual([0, 0]);
  const rows = await (await session.execute(`SELECT * FROM root.mqtt.${device}`)).toArray();
  expect(rows.map(({ time, values }) => [Number(time), values])).toEqual([
    [TIME, Array(requests.length + 2).fill(1.5)],
  ]);
});
