import { hash } from "node:crypto";
import { connect } from "node:tls";
import { gzipSync } from "node:zlib";
import { textResponse } from "@ringtide/http";
import { amount, letTimePass } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { HOST } from "../../../test/support/endpoints.ts";
import { authority, certificatesOf } from "../../../test/support/tls.ts";
import { ask, headOf, MIB, route, serve, UNREAD_MS, until, Wire } from "./support.ts";

const GZIP = { "content-encoding": "gzip" };
const INCOMPRESSIBLE = Buffer.concat(Array.from({ length: MIB / 64 }, (_, i) => hash("sha512", String(i), "buffer")));

it("refuses 10 GB of zeros after a small part of them", async () => {
  let seenBytes = 0;
  const counting = route("/seen", async (request) => {
    for await (const chunk of request.chunks()) seenBytes += chunk.length;
    return { status: 204 };
  });
  const { port } = await serve({ routes: [counting] });
  const bomb = Buffer.concat(Array<Buffer>(1000).fill(gzipSync(Buffer.alloc(10 * MIB))));
  expect(await ask(port, "POST /seen", GZIP, bomb)).toMatch(/^413 .*expands more than 200 times/);
  expect(seenBytes).toBeLessThan(48 * MIB);
});

it("accepts lines that differ only in their timestamps, however well they compress", async () => {
  const { port } = await serve();
  for (const width of [100, 236, 2000]) {
    const fields = Array.from({ length: width }, (_, i) => `f${i}=0`).join(",");
    const lines = Array.from({ length: MIB / width }, (_, i) => `m ${fields.slice(0, width)} ${1.7e9 + i}000000000\n`);
    const text = lines.join("");
    const copies = amount(50, 500);
    const body = Buffer.concat(Array<Buffer>(copies).fill(gzipSync(text, { level: 9 })));
    expect(await ask(port, "POST /count", GZIP, body)).toBe(`200 ${text.length * copies} bytes`);
  }
});

it("refuses JSON with over a million arrays", async () => {
  const { port } = await serve();
  expect(await ask(port, "POST /json", {}, `[${"[],".repeat(1_000_000)}[]]`)).toMatch(/^413 .*arrays and objects/);
});

it("reads a body no faster than the route takes it, and counts only a window of it", async () => {
  const { promise: mayContinue, resolve } = Promise.withResolvers<void>();
  let mostBytes = 0;
  const slow = route("/slow", async (request) => {
    let bytes = 0;
    for await (const chunk of request.chunks()) {
      bytes += chunk.length;
      mostBytes = Math.max(mostBytes, budget.usedBytes);
      await mayContinue;
    }
    return textResponse(200, `${bytes} bytes`);
  });
  const { port, budget, time } = await serve({ routes: [slow] });
  const wire = new Wire(port, headOf("POST /slow", { "content-length": 100 * MIB }), Buffer.alloc(100 * MIB));
  await until("the route has its first chunk", () => mostBytes > 0);
  await letTimePass(300);
  expect([wire.socket.writableLength > 0, time.delaysMs]).toEqual([true, []]);
  resolve();
  await wire.gets(`${100 * MIB} bytes`);
  expect(mostBytes).toBe(4 * MIB);
});

it.each([
  ["plain", false],
  ["TLS", true],
])("a %s client that sends a large body before it reads gets an early refusal", async (_, isTls) => {
  const tls = { certificates: await certificatesOf(), isRequired: false, asksCertificate: false };
  const { port } = await serve({ rules: { tls } });
  const wire = new Wire(isTls ? connect({ host: HOST, port, ca: authority.certificate }) : port);
  wire.socket.pause();
  wire.socket.write(headOf("POST /count?u=ann&p=wrong", { "content-length": 40 * MIB }));
  expect(await new Promise((resolve) => wire.socket.write(Buffer.alloc(40 * MIB), resolve))).toBeFalsy();
  wire.socket.resume();
  expect([await wire.closed, wire.received]).toEqual(["", expect.stringMatching(/^HTTP\/1.1 401 .*wrong password/s)]);
});

it("with TLS, answers probes while silent connections fill the port, and notices a client that leaves", async () => {
  const tls = { certificates: await certificatesOf(), isRequired: true, asksCertificate: false };
  const { port, held } = await serve({ rules: { tls }, maxRequests: 1 });
  const secure = (start: string) => new Wire(connect({ host: HOST, port, ca: authority.certificate }), headOf(start));
  const busy = secure("GET /held");
  await until("the route works", () => held.length === 1);
  await Array.from({ length: 100 }, () => new Wire(port))[35]?.closed;
  await secure("GET /health").gets("works");
  expect(held[0]?.aborted).toBe(false);
  busy.socket.destroy();
  await until("the request is aborted", () => held[0]?.aborted === true);
});

it.each([
  ["stalls", "identity"],
  ["leaves", "identity"],
  ["stalls", "gzip"],
  ["leaves", "gzip"],
])("ends an endless response whose reader %s, with %s", async (how, encoding) => {
  let [sentBytes, isEnded] = [0, false];
  async function* body() {
    try {
      for (; ; sentBytes += MIB) yield INCOMPRESSIBLE;
    } finally {
      isEnded = true;
    }
  }
  const { port, time } = await serve({ routes: [route("/endless", () => ({ status: 200, body: body() }))] });
  const wire = new Wire(port, headOf("GET /endless", { "accept-encoding": encoding }));
  wire.socket.pause();
  await until("the server waits for the reader", () => time.delaysMs.includes(UNREAD_MS));
  await letTimePass(200);
  expect([sentBytes < 64 * MIB, isEnded]).toEqual([true, false]);
  if (how === "leaves") wire.socket.destroy();
  await until("the stream has ended", () => {
    if (how === "stalls") time.fire();
    return isEnded;
  });
  wire.socket.destroy();
});
