import { once } from "node:events";
import { Agent, request } from "node:http";
import { connect as connectSocket } from "node:net";
import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { connect } from "@ringtide/client";
import { encodeItems } from "@ringtide/engine";
import { checksSpeed, eventually, letTimePass } from "@ringtide/testkit/testing";
import { afterEach, beforeEach, expect, it, onTestFinished } from "vitest";
import { send, sendWithRetries, urlOf } from "../../e2e/http/support.ts";
import { endTestCluster, NO_TIMEOUTS, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { IotdbClient } from "../../support/iotdb-client.ts";
import { Publisher, publishAs } from "../../support/mqtt-publisher.ts";
import { runScript } from "../../support/scripts.ts";
import { chunkOf, greet, rowsOf, Sender, syncConnection } from "../../support/sync-client.ts";

/** Senders deliver their backlogs to one node at once, as after an outage. */

const TIMEOUT_MS = 5000;
const LOAD_MS = 16_000;

let state: LocalClusterState;
beforeEach(async () => {
  state = await startTestCluster({ nodes: 1 });
});
afterEach(() => endTestCluster(state));

const range = (length: number): number[] => Array.from({ length }, (_, i) => i);
const LINES = range(30_000)
  .map((i) => `m,d=${i % 10} a=1,b=2,c=3 ${i}\n`)
  .join("");
const INSERT = `INSERT INTO root.db.d(time, v) VALUES ${range(4000).map((i) => `(${i}, 1)`)}`;
const TABLET = JSON.stringify({
  device: "root.db.d",
  is_aligned: false,
  measurements: ["v"],
  data_types: ["INT64"],
  timestamps: range(60_000),
  values: [range(60_000)],
});

const MESSAGE = JSON.stringify({
  device: "root.db.d",
  measurements: ["v"],
  timestamps: range(5000),
  values: range(5000).map((i) => [i]),
});
const SYNC_ROWS = rowsOf({ major: 2 ** 33, minor: 1 }, "root.db.d", range(8192).map(BigInt), {
  v: ["DOUBLE", range(8192).map(Math.sin)],
});

/** Makes one attempt. Returns the delay before a retry, or undefined if the write was acknowledged. */
type Attempt = (leftMs: number) => Promise<number | undefined>;

function httpSender(path: string, text: string): () => Promise<Attempt> {
  const body = Buffer.from(text);
  return async () => {
    const agent = new Agent({ keepAlive: true });
    onTestFinished(() => agent.destroy());
    return () =>
      new Promise((resolve, reject) => {
        const options = { agent, method: "POST", signal: AbortSignal.timeout(TIMEOUT_MS) };
        const sent = request(urlOf(state) + path, options, (response) => {
          const { statusCode = 0, headers } = response.resume();
          if (statusCode < 300) resolve(undefined);
          else if (statusCode === 503 && "retry-after" in headers) resolve(1000 * Number(headers["retry-after"]));
          else reject(new Error(`senders do not retry after status ${statusCode}`));
        });
        sent.on("error", () => resolve(100)).end(body);
      });
  };
}

/** The library retries by itself. */
async function librarySender(): Promise<Attempt> {
  const session = await connect({ addresses: rpcAddresses(state), ...NO_TIMEOUTS, requestTimeoutMs: TIMEOUT_MS });
  onTestFinished(() => session.close());
  return async (leftMs) => {
    const signal = AbortSignal.timeout(Math.ceil(leftMs));
    try {
      await session.execute(INSERT, { signal });
      return undefined;
    } catch (error) {
      if (!signal.aborted) throw error;
      return 100;
    }
  };
}

/** IoTDB's clients do not retry after an error status, so they must get none. */
async function iotdbSender(): Promise<Attempt> {
  return async () => {
    const client = await IotdbClient.connect(state.nodes[0]?.iotdb ?? "", "V_0_13");
    const response = await Promise.race([client.execute(INSERT), letTimePass(TIMEOUT_MS)]);
    client.close();
    if (response === undefined) return 100;
    expect(response.status.code).toBe(200);
    return undefined;
  };
}

let lastSenderId = 0;

async function mqttSender(): Promise<Attempt> {
  const clientId = `device-${++lastSenderId}`;
  return async () => {
    const { promise, resolve } = Promise.withResolvers<number | undefined>();
    const publisher = new Publisher(addressOf(state.nodes[0]?.mqtt ?? ""), {
      clientId,
      protocolVersion: 5,
      acknowledged: (_, reasonCode) => resolve(reasonCode),
      closed: () => resolve(undefined),
    });
    publisher.publish("backlog", MESSAGE, 1);
    const reasonCode = await Promise.race([promise, letTimePass(TIMEOUT_MS)]);
    publisher.close();
    if (reasonCode === undefined) return 100;
    expect(reasonCode).toBe(0);
    return undefined;
  };
}

async function syncSender(): Promise<Attempt> {
  const feed = ++lastSenderId;
  let minor = 0;
  return async () => {
    const connection = syncConnection(addressOf(state.nodes[0]?.sync ?? ""));
    const timeout = setTimeout(() => connection.close(), TIMEOUT_MS);
    try {
      await greet(connection, { feed });
      const sender = new Sender(connection);
      const chunk = chunkOf(encodeItems([{ ...SYNC_ROWS, place: { major: 2 ** 33, minor: ++minor } }]));
      const answers = await Promise.all([
        sender.range({ feed, end: { index: 9, name: feed } }),
        sender.part({ chunk }),
      ]);
      for (const { error } of answers) if (error) throw error;
      return undefined;
    } catch (error) {
      expect(error).toMatchObject({ code: expect.stringMatching(/^NET_|^OVERLOADED$/) as string });
      return 100;
    } finally {
      clearTimeout(timeout);
      connection.close();
    }
  };
}

async function shedWrites(): Promise<number> {
  const { text } = await send(`${urlOf(state)}/metrics`);
  return text.matchAll(/^ringtide_shed_writes_total\S* (\d+)/gm).reduce((sum, [, count]) => sum + Number(count), 0);
}

/**
 * Checks that the node acknowledges writes and answers probes during the load, and that it recovers. Returns the number
 * of responses with `Retry-After`.
 */
async function expectProgress(senders: number, open: () => Promise<Attempt>): Promise<number> {
  const first = await open();
  const untilWritten = (): Promise<unknown> =>
    eventually("a write succeeds", async () => (await first(LOAD_MS)) === undefined);
  await untilWritten();
  const attempts = await Promise.all(range(senders).map(open));
  const endMs = performance.now() + LOAD_MS;
  const leftMs = (): number => Math.max(0, endMs - performance.now());
  /** The seconds of the load's second half in which a write was acknowledged. */
  const goodSeconds = new Set<number>();
  let rejections = 0;
  const sendBacklog = async (attempt: Attempt): Promise<void> => {
    while (leftMs() > 0) {
      const delayMs = await attempt(leftMs());
      if (delayMs !== undefined && delayMs >= 1000) rejections++;
      if (delayMs !== undefined) await letTimePass(Math.min(delayMs, leftMs() + 1));
      else if (leftMs() > 0 && leftMs() < LOAD_MS / 2) goodSeconds.add(Math.floor(leftMs() / 1000));
    }
  };
  const probe = async (): Promise<number> => {
    await letTimePass(LOAD_MS / 2);
    const sinceMs = performance.now();
    expect((await send(`${urlOf(state)}/health`)).status).toBe(200);
    const probeMs = performance.now() - sinceMs;
    expect(await publishAs(addressOf(state.nodes[0]?.mqtt ?? ""), "root", "root", "1")).toBe(0);
    return probeMs;
  };
  const [probeMs] = await Promise.all([probe(), ...attempts.map(sendBacklog)]);
  expect(goodSeconds.size, "seconds with acknowledged writes, of the last 8").toBeGreaterThanOrEqual(
    checksSpeed ? 7 : 4,
  );
  if (checksSpeed) expect(probeMs).toBeLessThan(1000);
  await untilWritten();
  return rejections;
}

it.each([
  // With a fraction of a core, a node cannot even accept and reject 600 connections within their timeout.
  ["line protocol", checksSpeed ? 600 : 250, httpSender("/write?db=db&precision=ms", LINES)],
  ["SQL over HTTP", 600, httpSender("/sql", INSERT)],
  ["IoTDB's REST API", 600, httpSender("/rest/v2/insertTablet", TABLET)],
  ["the client library", 300, librarySender],
  ["IoTDB's RPC", 600, iotdbSender],
])("keeps acknowledging %s from %d senders that time out and retry", async (_, senders, open) => {
  const rejections = await expectProgress(senders, open);
  expect(await shedWrites()).toBeGreaterThanOrEqual(Math.max(1, rejections));
  const { out } = await runScript("nodetool.sh", ["-p", `${addressOf(state.nodes[0]?.rpc ?? "").port}`, "doctor"]);
  expect(out).toContain("overloaded: node 1 received more writes");
});

// These protocols slow their senders down before admission, so the node need not shed any write.
it.each([
  ["MQTT", 600, mqttSender],
  ["sync", 600, syncSender],
])("keeps acknowledging %s from %d senders that time out and reconnect", async (_, senders, open) => {
  await expectProgress(senders, open);
});

it("serves a bulk loader without rejections while slow senders are in the middle of their bodies", async () => {
  const path = "/write?db=db&precision=ms";
  await sendWithRetries(urlOf(state) + path, LINES);
  const { host, port } = addressOf(state.nodes[0]?.http ?? "");
  const slowSenders = range(200).map(() => connectSocket(port, host));
  const sendChunk = (text: string): void => {
    for (const socket of slowSenders) socket.write(`${text.length.toString(16)}\r\n${text}\r\n`);
  };
  const responses = slowSenders.map(async (socket) => {
    onTestFinished(() => void socket.destroy());
    socket.write(`POST ${path} HTTP/1.1\r\nhost: ${host}\r\ntransfer-encoding: chunked\r\n\r\n`);
    return String(await once(socket, "data")).slice(0, 12);
  });
  for (const round of range(4)) {
    sendChunk(`slow v=1 ${round}\n`);
    const answers = await Promise.all(range(16).map(() => send(urlOf(state) + path, LINES)));
    expect(answers.map(({ status }) => status)).toEqual(Array(16).fill(204));
  }
  sendChunk("");
  expect(new Set(await Promise.all(responses))).toEqual(new Set(["HTTP/1.1 204"]));
  expect(await shedWrites()).toBe(0);
});

it("writes a large body while slow uploads have sent more than the memory for bodies", async () => {
  const url = `${urlOf(state)}/write?db=db&precision=ms`;
  await sendWithRetries(url, LINES);
  const uploads = range(24).map(() => request(url, { method: "POST", agent: false }));
  const responses = Promise.all(uploads.map((upload) => once(upload, "response")));
  // Comments take the memory of a body, but little time.
  const padding = `#${"x".repeat(1022)}\n`.repeat(4096);
  for (const [i, upload] of uploads.entries()) upload.write(`slow v=1 ${i}\n${padding}`);
  const trickle = setInterval(() => {
    for (const upload of uploads) upload.write("\n");
  }, 200);
  onTestFinished(() => clearInterval(trickle));
  await letTimePass(3000);
  expect((await send(url, LINES)).status).toBe(204);
  clearInterval(trickle);
  for (const upload of uploads) upload.end();
  expect(await responses).toMatchObject(Array(24).fill([{ statusCode: 204 }]));
  expect(await shedWrites()).toBe(0);
});
