import { readFileSync } from "node:fs";
import { type ClientHttp2Session, connect, type IncomingHttpHeaders } from "node:http2";
import { Client, credentials, type ServiceError, status } from "@grpc/grpc-js";
import { isNodeRunning, type LocalClusterState } from "@ringtide/cli";
import { connect as openSession, rawTabletFromArrays, tabletFromArrays } from "@ringtide/client";
import {
  CLIENT_SERVICE,
  decodeMessage,
  ExecuteRequest,
  ExecuteResponse,
  encodeMessage,
  InsertRequests,
  type InsertResponse,
  InsertResponses,
  OpenSessionRequest,
  OpenSessionResponse,
} from "@ringtide/proto";
import { eventually, letTimePass } from "@ringtide/testkit/testing";
import { encodePlainRows } from "@ringtide/tsfile";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { endTestCluster, rpcAddresses, startTestCluster } from "../../support/cluster.ts";

const SESSION = 77;
/** Longer than any test may take: a node that waited for idle streams would never stop. */
const GRACE_MS = 24 * 60 * 60 * 1000;
const ROWS = 400_000;

let state: LocalClusterState;
let address = "";
let stock: Client;
let sequence = 0;

/** The serializer and deserializer for the stock gRPC client, which passes our encoded messages through. */
const bytesOf = (bytes: Uint8Array): Buffer => Buffer.from(bytes);

beforeAll(async () => {
  state = await startTestCluster({ nodes: 1, flags: { shutdown_grace_ms: String(GRACE_MS) } });
  [address = ""] = rpcAddresses(state);
  stock = new Client(address, credentials.createInsecure());
  const request = encodeMessage(OpenSessionRequest, { session: SESSION, protocolMin: 1, protocolMax: 1 });
  const opened = await new Promise<Buffer>((resolve, reject) => {
    const done = (error: ServiceError | null, answer?: Buffer) => (answer ? resolve(answer) : reject(error));
    stock.makeUnaryRequest(`/${CLIENT_SERVICE}/OpenSession`, bytesOf, bytesOf, bytesOf(request), done);
  });
  expect(decodeMessage(OpenSessionResponse, opened, "answer").protocol).toBe(1);
});
afterAll(async () => {
  stock.close();
  await endTestCluster(state);
});

const insertStream = () => stock.makeBidiStreamRequest<Buffer, Buffer>(`/${CLIENT_SERVICE}/Insert`, bytesOf, bytesOf);

function insertOf(device: string, rows = 1): Buffer {
  const times = Array.from({ length: rows }, (_, i) => i);
  const raw = rawTabletFromArrays({ device, times, columns: [{ name: "s", type: "DOUBLE", values: times }] });
  return bytesOf(
    encodeMessage(InsertRequests, { requests: [{ session: SESSION, sequence: ++sequence, raw: [raw.message] }] }),
  );
}

const executeOf = (sql: string): Buffer =>
  bytesOf(encodeMessage(ExecuteRequest, { session: SESSION, sequence: 0, statementId: ++sequence, sql }));

function plainSession(): ClientHttp2Session {
  const session = connect(`http://${address}`);
  session.on("error", () => undefined);
  onTestFinished(() => session.destroy());
  return session;
}

it("answers all inserts of a stock client that sends them and half-closes the stream", async () => {
  const rows = 20_000; // many, so that the node is still busy when the last insert arrives
  const call = insertStream();
  for (let i = 0; i < 50; i++) call.write(insertOf(`root.grpc.d${i}`, rows));
  call.end();
  const ended = new Promise<number>((resolve) => call.on("status", ({ code }) => resolve(code)));
  const answers: InsertResponse[] = [];
  for await (const message of call)
    answers.push(...decodeMessage(InsertResponses, message as Buffer, "answers").responses);
  expect(await ended).toBe(status.OK);
  expect(answers).toHaveLength(50);
  expect(answers.filter(({ error }) => error !== null)).toEqual([]);
  expect(answers.map(({ affected }) => affected)).toEqual(answers.map(() => rows));
});

// The client of 0.4.0 fails if a query that it repeats after a failover has other notes, and hints may vary.
it("sends hints only to a client that asks for them", async () => {
  const session = await openSession({ addresses: [address] });
  onTestFinished(() => session.close());
  await session.execute("INSERT INTO root.meters.m(time, kwh) VALUES (1, 90), (2, 91), (3, 92), (4, 1), (5, 2)");
  const sql = "SELECT sum(non_negative_difference(kwh)) FROM root.meters.m";
  const result = await session.execute(sql);
  await result.toArray();
  expect(result.notes).toEqual([expect.stringMatching(/^hint: /)]);
  const call = stock.makeServerStreamRequest(`/${CLIENT_SERVICE}/Execute`, bytesOf, bytesOf, executeOf(sql));
  const [first] = await call.toArray();
  expect(decodeMessage(ExecuteResponse, first as Buffer, "response").header?.notes).toEqual([]);
});

it("rejects malformed single rows, and accepts the other requests in the same message", async () => {
  const { plainRow } = tabletFromArrays({
    device: "root.grpc.plain",
    times: [1],
    columns: [{ name: "s", type: "BOOLEAN", values: [true] }],
  });
  const good = encodePlainRows(plainRow === undefined ? [] : [plainRow]);
  const contents = [
    { plainRows: good },
    { plainRows: good.with(-1, 2) },
    { plainRows: good.subarray(0, -1) },
    { plainRows: good, blocks: [{ device: "root.grpc.plain" }] },
    { plainRows: good },
  ];
  const requests = contents.map((content) => ({ session: SESSION, sequence: ++sequence, ...content }));
  const call = insertStream();
  call.end(bytesOf(encodeMessage(InsertRequests, { requests })));
  const answers: InsertResponse[] = [];
  for await (const message of call)
    answers.push(...decodeMessage(InsertResponses, message as Buffer, "answers").responses);
  const outcomes = answers
    .toSorted((a, b) => a.sequence - b.sequence)
    .map(({ error, affected }) => error?.code ?? affected);
  expect(outcomes).toEqual([1, "FRAME_MALFORMED", "FRAME_MALFORMED", "FRAME_MALFORMED", 1]);
});

it("names a missing series to a stock client, however many paths there are", async () => {
  const devices = Array.from({ length: 450 }, (_, i) => `root.grpc.missing_${i}`);
  const session = plainSession();
  const call = session.request({
    ":method": "POST",
    ":path": `/${CLIENT_SERVICE}/Execute`,
    "content-type": "application/grpc",
    te: "trailers",
  });
  const headers: IncomingHttpHeaders = {};
  call.on("response", (received) => Object.assign(headers, received));
  call.on("trailers", (received) => Object.assign(headers, received));
  const message = executeOf(`SELECT s FROM ${devices.join(", ")}`);
  const head = Buffer.alloc(5);
  head.writeUInt32BE(message.length, 1);
  call.end(Buffer.concat([head, message]));
  call.resume();
  await new Promise((resolve) => call.on("close", resolve));
  expect(headers["ringtide-code"]).toBe("PATH_NOT_FOUND");
  const sizes = Object.entries(headers).map(([name, value]) => name.length + String(value).length + 32);
  expect(sizes.reduce((sum, size) => sum + size, 0)).toBeLessThan(8192);
});

it("answers a plain HTTP/2 health check with 415", async () => {
  const call = plainSession().request({ ":method": "GET", ":path": "/" });
  const answer = await new Promise<IncomingHttpHeaders>((resolve) => call.on("response", resolve));
  expect(answer[":status"]).toBe(415);
});

it("finishes a running query when the node stops, and does not wait for idle streams", async () => {
  const client = await openSession({ addresses: [address] });
  const times = Array.from({ length: ROWS }, (_, i) => i);
  const values = times.map((time) => Math.sin(time) * time);
  const columns = ["a", "b", "c", "d"].map((name) => ({ name, type: "DOUBLE" as const, values }));
  await client.insert(tabletFromArrays({ device: "root.grpc.long", times, columns }));
  await client.close();
  const idle = insertStream();
  idle.on("error", () => undefined);
  idle.write(insertOf("root.grpc.idle"));
  await new Promise((resolve) => idle.once("data", resolve));

  const node = state.nodes[0] ?? expect.unreachable();
  let rows = 0;
  let isStopping = false;
  const call = stock.makeServerStreamRequest(
    `/${CLIENT_SERVICE}/Execute`,
    bytesOf,
    bytesOf,
    executeOf("SELECT a, b, c, d FROM root.grpc.long"),
  );
  for await (const message of call) {
    if (!isStopping) {
      isStopping = true;
      process.kill(node.pid, "SIGTERM");
      await eventually("the node is stopping", () => readFileSync(node.logFile, "utf8").includes("stopping"));
      // Read slowly: a node that did not wait for the query would exit during this pause.
      await letTimePass(1000);
    }
    rows = decodeMessage(ExecuteResponse, message as Buffer, "answer").done?.rows ?? rows;
  }
  expect(rows).toBe(ROWS);
  await eventually("the node has stopped", () => !isNodeRunning(node));
});
