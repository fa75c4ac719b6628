import { get, type IncomingMessage } from "node:http";
import { buffer } from "node:stream/consumers";
import { connect } from "node:tls";
import { gunzipSync } from "node:zlib";
import { RingtideError } from "@ringtide/common";
import { textResponse } from "@ringtide/http";
import { eventually } from "@ringtide/testkit/testing";
import { describe, expect, it } from "vitest";
import { HOST } from "../../../test/support/endpoints.ts";
import { authority, certificatesOf } from "../../../test/support/tls.ts";
import { ask, headOf, MIB, route, serve, until, Wire } from "./support.ts";

it("serves an absolute target, and checks its host instead of the Host header", async () => {
  const { port } = await serve();
  expect(await ask(port, "GET HTTP://[::1]:80/who?u=ann&p=a/b")).toBe("200 ann/a/b");
  expect(await ask(port, "GET https://db1.example.com/who", { host: "other.example.com" })).toBe("200 /");
  expect(await ask(port, "GET http://other.example.com/who")).toMatch(/^403 .*the name other.example.com/);
  const page = { host: "other.example.com", origin: "http://other.example.com" };
  expect(await ask(port, `GET http://${HOST}/who?u=ann&p=a`, page)).toMatch(/^403 .*web page/);
  for (const authority of ["", `ann@${HOST}`]) expect(await ask(port, `GET http://${authority}/who`)).toMatch(/^400 /);
});

describe.each(["plain", "TLS"])("a %s client that closes its sending side", (kind) => {
  async function start() {
    const tls = { certificates: await certificatesOf(), isRequired: true, asksCertificate: false };
    const served = await serve({ rules: kind === "TLS" ? { tls } : {}, maxRequests: 1 });
    const { port } = served;
    const open = () => new Wire(kind === "TLS" ? connect({ host: HOST, port, ca: authority.certificate }) : port);
    return { ...served, open, wire: open() };
  }

  it("gets all its responses, and counts against the limit until then", async () => {
    const { wire, open, held, gate, time } = await start();
    wire.socket.end(
      `${headOf("GET /held")}${headOf("POST /text", { "content-length": 3, expect: "100-continue" })}two`,
    );
    await wire.gets("H");
    time.fire();
    const other = open();
    other.socket.end(headOf("GET /who"));
    await other.gets("TOO_MANY_CONNECTIONS");
    expect(held[0]?.aborted).toBe(false);
    gate.resolve();
    expect(await wire.closed).toBe("");
    expect(wire.received).toMatch(/^HTTP\/1.1 200 .*released\nHTTP\/1.1 200 .*two\n$/s);
    expect(time.delaysMs).toEqual([]);
  });

  it("gets no success for an incomplete body", async () => {
    const { wire } = await start();
    wire.socket.end(`${headOf("POST /text", { "content-length": 4 })}two`);
    await wire.closed;
    expect(wire.received).toBe("");
  });
});

describe("a long request head", () => {
  const long = "x".repeat(MIB - 1000);

  it("is served only if the statement makes it long", async () => {
    const { port } = await serve({
      routes: [route("/q", ({ query }) => textResponse(200, `${query.get("q")?.length}`))],
    });
    expect(await ask(port, `GET /q?db=a&q=${long}`)).toBe(`200 ${long.length}`);
    expect(await ask(port, `GET /q?q=${long}`, { origin: "http://other.example.com" })).toMatch(/^403 /);
    for (const target of [`/q?q=${long}${"x".repeat(1000)}`, `/q?u=${long}`, `/q?u=?q=${long}`, `/${long}`])
      expect(await ask(port, `GET ${target}`)).toMatch(/^431 /);
    expect(await ask(port, "GET /q", { cookie: long })).toMatch(/^431 /);
    const trailers = new Wire(
      port,
      headOf("POST /text", { "transfer-encoding": "chunked" }),
      `0\r\nx: ${long}\r\n\r\n`,
    );
    await trailers.closed;
    expect(trailers.received).toBe("");
  });

  it.each([
    ["unfinished", `GET /held?q=${long}`],
    ["unanswered", headOf(`GET /held?q=${long}`)],
  ])("that is %s counts against a limit, which leaves other requests alone", async (_, head) => {
    const { port, gate } = await serve();
    const wires = Array.from({ length: 40 }, () => new Wire(port, head));
    await until("at most 32 are kept", () => wires.filter(({ socket }) => !socket.destroyed).length <= 32);
    expect(wires.map(({ received }) => received).join()).toMatch(/HTTP\/1.1 503 .*Retry-After.*long URLs/s);
    expect(await ask(port, "POST /count", {}, long)).toBe(`200 ${long.length} bytes`);
    gate.resolve();
    for (const { socket } of wires) socket.destroy();
    await eventually("there is room again", async () => (await ask(port, `GET /who?q=${long}`)) === "200 /");
  });
});

describe("compression", () => {
  const text = (length: number): string => Array.from({ length }, (_, i) => `größe ${i}\n`).join("");
  const whole = route("/whole", ({ query }) => ({ status: 200, body: text(Number(query.get("lines"))) }));

  const PROXY = { via: "1.1 proxy" };
  const CURL = { "user-agent": "curl/8.5.0" };

  it.each([
    ["gzip", PROXY, 2000, "deflated"],
    ["br, GZIP ; q=0.5", PROXY, 50_000, "deflated"],
    ["gzip", PROXY, 1000, "stored"],
    ["gzip", PROXY, 3, "plain"],
    ["gzip;q=0", PROXY, 2000, "plain"],
    ["identity;q=1,gzip;q=0.1", PROXY, 2000, "plain"],
    ["", PROXY, 2000, "plain"],
    ["gzip", {}, 50_000, "stored"],
    ["gzip, identity;q=0.5", {}, 2000, "stored"],
    ["gzip", {}, 3, "plain"],
    ["gzip", CURL, 1000, "deflated"],
    ["gzip", CURL, 3, "plain"],
  ])("for Accept-Encoding '%s', %j and %i lines is %s", async (accepted, others, lines, form) => {
    const isCompressed = form !== "plain";
    const { url } = await serve({ routes: [whole] });
    const headers = { "accept-encoding": accepted, origin: "https://app.example.com", ...others };
    const response = await new Promise<IncomingMessage>((resolve) =>
      get(`${url}/whole?lines=${lines}`, { headers }, resolve),
    );
    const bytes = await buffer(response);
    expect(response.headers["content-encoding"]).toBe(isCompressed ? "gzip" : undefined);
    expect(response.headers.vary).toBe(isCompressed ? "origin, accept-encoding" : "origin");
    expect(String(isCompressed ? gunzipSync(bytes) : bytes)).toBe(text(lines));
    expect(bytes.length < Buffer.byteLength(text(lines))).toBe(form === "deflated");
  });

  it.each([PROXY, {}])("delivers each chunk at once, and does not hide a failure, with %j", async (headers) => {
    async function* body() {
      yield "first";
      await gate.promise;
      throw new RingtideError("NO_LEADER", "no leader");
    }
    const { url, gate } = await serve({ routes: [route("/stream", () => ({ status: 200, body: body() }))] });
    const response = await fetch(`${url}/stream`, { headers });
    expect(response.headers.get("content-encoding")).toBe("gzip");
    const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
    expect((await reader?.read())?.value).toBe("first");
    gate.resolve();
    await expect(reader?.read()).rejects.toThrow("terminated");
  });
});
