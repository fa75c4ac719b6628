import { gzipSync } from "node:zlib";
import { amount, SEED, SeededRandom } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { ask, headOf, serve, until, Wire } from "./support.ts";

const JSON_BODY = Buffer.from('\ufeff{"sql": "größe \\" [", "values": [[1, 2.5e3], [null, {"a": true}]]}');
const ZIPPED = gzipSync(JSON_BODY);
const LANES = 16;

const request = (start: string, headers: Record<string, string>, body: Buffer): Buffer =>
  Buffer.concat([Buffer.from(headOf(start, { ...headers, "content-length": body.length })), body]);

const REQUESTS: readonly Buffer[] = [
  request("POST /json?u=ann&p=%41", { origin: "https://app.example.com" }, JSON_BODY),
  request("POST /count", { "content-encoding": "gzip", authorization: "Basic YW5uOmE=" }, ZIPPED),
  request("POST /text", { expect: "100-continue", authorization: "Token ann:wrong" }, JSON_BODY),
  Buffer.from(`${headOf("POST /json", { "transfer-encoding": "chunked" })}2;a=b\r\n[1\r\n1\r\n]\r\n0\r\nx: y\r\n\r\n`),
  Buffer.from(headOf("OPTIONS /who", { origin: "https://app.example.com", "access-control-request-headers": "a" })),
  Buffer.from(`${headOf("GET /who", { host: "[::1]:80", "sec-fetch-site": "none" })}HEAD /health HTTP/1.0\r\n\r\n`),
];

const INSERTS = ["\r\n", "\0", "%", ":", " ", "\xff", "[[[[", '"', "-1", "99999999999999999999", "upgrade: a\r\n"];

function mutated(original: Buffer, random: SeededRandom): Buffer {
  let bytes = original;
  for (let left = 1 + random.below(3); left > 0; left--) {
    const at = random.below(bytes.length + 1);
    const from = random.below(bytes.length + 1);
    const inserted = random.pick([
      Buffer.of(random.below(256)),
      Buffer.alloc(0),
      Buffer.from(random.pick(INSERTS), "latin1"),
      bytes.subarray(from, from + random.below(40)),
    ]);
    bytes = Buffer.concat([bytes.subarray(0, at), inserted, bytes.subarray(at + random.below(3))]);
  }
  return bytes;
}

it(`survives mutated requests, and keeps nothing of them (seed ${SEED})`, async () => {
  const { server, port, lines, budget, time } = await serve();
  const statuses = new Set<string>();
  const lane = async (random: SeededRandom) => {
    for (let i = 0; i < amount(2400, 50_000) / LANES; i++) {
      const wire = new Wire(port);
      // Only a request with an intact head is sure to be answered.
      if (i % 3 === 0) {
        const [encoding, body] = i % 2 === 0 ? ["gzip", ZIPPED] : ["identity", JSON_BODY];
        const headers = { "content-encoding": encoding, connection: "close" };
        wire.socket.write(request("POST /json", headers, mutated(body, random)));
      } else wire.socket.end(mutated(random.pick(REQUESTS), random));
      await wire.closed;
      if (i % 3 === 0) expect(wire.received).toMatch(/^HTTP\/1.1 (?:200|400) /);
      statuses.add(wire.received.slice(9, 12));
    }
  };
  await Promise.all(Array.from({ length: LANES }, (_, i) => lane(new SeededRandom(SEED + i))));
  expect([...statuses]).toEqual(expect.arrayContaining(["200", "204", "400", "403", "404"]));
  expect(await ask(port, "GET /health")).toBe("200 works");
  expect(lines.filter(({ level }) => level === "error")).toEqual([]);
  expect(statuses).not.toContain("500");
  await until("no request is left", () => budget.usedBytes === 0 && time.delaysMs.length === 0);
  await server.drain(1);
});
