import { gzipSync } from "node:zlib";
import { deferred } from "@ringtide/common";
import { textResponse } from "@ringtide/http";
import { expect, it } from "vitest";
import { MEMORY_WAIT_MS } from "../src/limits.ts";
import { ask, exchange, headOf, MIB, route, serve, until, Wire } from "./support.ts";

const GZIP = { "content-encoding": "gzip" };

it("decodes gzip and UTF-8, and says what is wrong with a body", async () => {
  const { port, budget } = await serve();
  const zipped = gzipSync("größe");
  const cases: readonly (readonly [Record<string, string>, string | Uint8Array, RegExp])[] = [
    [{}, "\ufeffgröße", /^200 größe$/],
    [GZIP, Buffer.concat([zipped, zipped]), /^200 größegröße$/],
    [GZIP, "", /^200$/],
    [{}, Buffer.from("größe", "latin1"), /^400 .*not valid UTF-8/],
    [{}, Buffer.from("\ufeffgröße", "utf16le"), /^400 .*is UTF-16/],
    [{}, Buffer.from("\ufeffgröße", "utf16le").swap16(), /^400 .*is UTF-16/],
    [{}, zipped, /^400 .*send the header Content-Encoding: gzip/],
    [GZIP, "größe", /^400 .*not valid gzip/],
    [GZIP, zipped.subarray(0, -3), /^400 .*not valid gzip: unexpected end/],
    [GZIP, Buffer.concat([zipped, Buffer.from("\0more")]), /^400 .*other bytes follow/],
    [GZIP, gzipSync(Buffer.alloc(MIB + 1)), /^413 .*longer than 1.0 MiB/],
    [{ "content-encoding": "br" }, "x", /^415 .*must be gzip/],
  ];
  for (const [headers, body, expected] of cases) expect(await ask(port, "POST /text", headers, body)).toMatch(expected);
  expect(budget.usedBytes).toBe(0);
});

it("refuses deep JSON before it has all arrived, and does not quote a malformed body", async () => {
  const { port } = await serve();
  const deep = new Wire(port, headOf("POST /json", { "content-length": 200_000 }), "[".repeat(100));
  expect(await deep.gets("nested more than 64 levels")).toMatch(/^HTTP\/1.1 400 /);
  const brackets = JSON.stringify(["\\", `"${"[{".repeat(100)}`]);
  const chunks = Array.from(brackets, (char) => `1\r\n${char}\r\n`);
  const split = new Wire(port, headOf("POST /json", { "transfer-encoding": "chunked" }), ...chunks, "0\r\n\r\n");
  await split.gets(brackets);
  const malformed = await ask(port, "POST /json", {}, `{"sql": secret}`);
  expect(malformed).toMatch(/^400 .*not valid JSON: Unexpected token 's'$/);
});

it("reads all chunks of a body that has arrived before the route asks for it", async () => {
  const { port } = await serve();
  const head = headOf("POST /text", { "transfer-encoding": "chunked", connection: "close" });
  const wire = new Wire(port, `${head}6\r\nfirst,\r\n7\r\nsecond,\r\n5\r\nthird\r\n0\r\n\r\n`);
  await wire.closed;
  expect(wire.received).toMatch(/\r\nfirst,second,third\n$/);
});

it("invites a body only when the route reads it", async () => {
  const { port } = await serve();
  const waiting = (start: string, bytes: number) =>
    new Wire(port, headOf(start, { expect: "100-continue", "content-length": bytes }));
  const invited = waiting("POST /text", 5);
  await invited.gets("100 Continue");
  invited.socket.write("hello");
  await invited.gets("hello");
  expect(await waiting("POST /text?u=a&p=wrong", 5).gets("wrong password")).toMatch(/^HTTP\/1.1 401 /);
  expect(await waiting("POST /text", MIB + 1).gets("longer than")).toMatch(/^HTTP\/1.1 413 /);
});

it("answers 503 when a body stalls for 10 s, and sets no limit while the route works", async () => {
  const { port, time, held, gate } = await serve();
  const working = ask(port, "POST /held", {}, "x");
  await until("the route works", () => held.length === 1);
  expect(time.delaysMs).toEqual([]);
  for (const headers of [{}, GZIP]) {
    const stalled = new Wire(port, headOf("POST /count", { ...headers, "content-length": 9 }));
    await until("the server waits", () => time.delaysMs.length === 1);
    expect(time.delaysMs).toEqual([10_000]);
    time.fire();
    expect(await stalled.gets("has sent nothing for 10 s")).toMatch(/^HTTP\/1.1 503 .*retry-after: 10/s);
    await until("the server waits for the rest", () => time.delaysMs.length === 1);
    time.fire();
    await stalled.closed;
  }
  gate.resolve();
  expect(await working).toBe("200 released");
});

it("does not take a body that was cut off for a whole one", async () => {
  const outcomes: string[] = [];
  const reading = route("/read", async (request) => {
    outcomes.push(await request.text(MIB).catch((error: Error) => error.message));
    return { status: 204 };
  });
  const { port } = await serve({ routes: [reading] });
  // A sensor may send its request and close the connection at once.
  for (const [i, body] of ["whole", "part"].entries()) {
    new Wire(port, headOf("POST /read", { "content-length": 5 })).socket.end(body);
    await until("the route has read", () => outcomes.length > i);
  }
  expect(outcomes).toEqual(["whole", "the connection closed before the request was answered"]);
});

it("answers 503 above the limit of bytes in flight, but serves a larger request that is alone", async () => {
  const { port, held, gate } = await serve({ budgetBytes: 1000 });
  const first = ask(port, "POST /held", {}, "x".repeat(2000));
  await until("the first body is held", () => held.length === 1);
  expect(await exchange(port, "POST /text", {}, "x")).toMatch(/^HTTP\/1.1 503 .*retry-after.*OVERLOADED/s);
  // This client would take a number for milliseconds, and use up its retries at once.
  const influx = { "user-agent": "influxdb-client-js/1.35.0" };
  expect(await exchange(port, "POST /text", influx, "x")).toMatch(/^retry-after: \w{3}, .* GMT\r$/m);
  gate.resolve();
  expect(await first).toBe("200 released");
  expect(await ask(port, "POST /text", {}, "x")).toBe("200 x");
});

/** A server with room for one streamed body of 4,000 bytes, and six requests that hold theirs until `finish` resolves. */
async function sixStreamedBodies() {
  const finish = deferred<void>();
  const counts = { started: 0, read: 0 };
  const holding = route("/stream", async (request) => {
    counts.started++;
    await Array.fromAsync(request.chunks());
    counts.read++;
    await finish.promise;
    return textResponse(200, "written");
  });
  const server = await serve({ budgetBytes: 10_000, routes: [holding] });
  const responses = Array.from({ length: 6 }, () => ask(server.port, "POST /stream", {}, "x".repeat(4000)));
  const waiting = () =>
    server.time.delaysMs.filter((delayMs) => delayMs > MEMORY_WAIT_MS / 2 && delayMs <= MEMORY_WAIT_MS);
  await until("three bodies wait for memory", () => counts.started === 6 && waiting().length === 3);
  return { ...server, finish, counts, responses };
}

it("lets streamed bodies wait for memory instead of refusing them", async () => {
  const { budget, finish, counts, responses } = await sixStreamedBodies();
  expect([counts.read, budget.usedBytes]).toEqual([3, 12_000]);
  finish.resolve();
  expect(await Promise.all(responses)).toEqual(Array(6).fill("200 written"));
  expect(budget.usedBytes).toBe(0);
});

it("answers 503 if a streamed body has waited too long for memory", async () => {
  const { time, finish, responses } = await sixStreamedBodies();
  time.fire();
  expect(await Promise.race(responses)).toMatch(/^503 OVERLOADED/);
  finish.resolve();
  const statuses = (await Promise.all(responses)).map((response) => response.slice(0, 3));
  expect(statuses.sort()).toEqual(["200", "200", "200", "503", "503", "503"]);
});
