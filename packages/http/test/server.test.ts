import { RingtideError } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import { ConnectionBudget } from "@ringtide/rpc";
import { expect, it } from "vitest";
import { ask, exchange, headOf, route, serve, until, Wire } from "./support.ts";

it("says which paths and methods exist", async () => {
  const { port } = await serve();
  expect(await ask(port, "GET /nothing")).toMatch(/^404 no such page; available pages: \/health, \/who, /);
  expect(await exchange(port, "PUT /who")).toMatch(/^HTTP\/1.1 405 .*allow: GET, HEAD, POST/s);
  expect(await ask(port, "GET //who/?x=1")).toBe("200 /");
  expect(await exchange(port, "HEAD /health")).toMatch(/content-length: 6\r\n.*\r\n\r\n$/s);
  expect(await ask(port, "GET /who", { upgrade: "h2c", connection: "upgrade, close" })).toBe("200 /");
});

it("matches one segment of a path with a placeholder", async () => {
  const { port } = await serve({ routes: [route("/items/{name}/size", ({ path }) => ({ status: 200, body: path }))] });
  expect(await ask(port, "GET /items/a/size")).toBe("200 /items/a/size");
  for (const path of ["/items/size", "/items/a/b/size", "/items/a/other"])
    expect(await ask(port, `GET ${path}`)).toMatch(/^404 /);
});

it("logs a bug with its path, but without the query string", async () => {
  const { port, lines } = await serve({ routes: [route("/bug", () => Promise.reject(new Error("a bug")))] });
  expect(await ask(port, "GET /bug?u=ann&p=secret")).toBe("500 INTERNAL: a bug");
  expect(await ask(port, "GET /bug?u=ann&p=secret\x01")).toMatch(/^400 the request is not valid HTTP/);
  expect(lines.map(({ level }) => level)).toEqual(["error", "warn"]);
  expect(JSON.stringify(lines)).toContain('"/bug"');
  expect(JSON.stringify(lines)).not.toContain("secret");
});

it("serves pipelined requests in order, also after one whose body was not read", async () => {
  const { port } = await serve();
  const post = (start: string, body: string) => headOf(start, { "content-length": body.length }) + body;
  const wire = new Wire(port, post("POST /text", "one") + post("POST /who", "unread") + post("POST /text", "three"));
  expect(await wire.gets("three")).toMatch(/Keep-Alive: timeout=120.*one\n.*\r\n\/\n.*three/s);
  const flood = new Wire(port, headOf("GET /held").repeat(100));
  await flood.closed;
  expect(flood.received).toBe("");
});

it("sends trailers after a whole stream, and cuts the connection after a failed one", async () => {
  const streaming = route("/stream", ({ query }) => ({
    status: 200,
    body: (async function* () {
      yield "first";
      if (query.has("fail")) throw new RingtideError("NO_LEADER", "no leader");
    })(),
    trailers: () => ({ notes: "none" }),
  }));
  const { port } = await serve({ routes: [streaming] });
  expect(await ask(port, "GET /stream")).toBe("200 5\r\nfirst\r\n0\r\nnotes: none");
  expect(await ask(port, "GET /stream?fail")).toBe("200 5\r\nfirst");
  expect(await new Wire(port, "GET /stream HTTP/1.0\r\n\r\n").closed).toBe("");
});

it("resets an HTTP/1.0 connection after a failed stream, because a close would end the body", async () => {
  const { promise: isRead, resolve: read } = Promise.withResolvers<void>();
  async function* body() {
    yield "first";
    await isRead;
    throw new RingtideError("NO_LEADER", "no leader");
  }
  const { port } = await serve({ routes: [route("/stream", () => ({ status: 200, body: body() }))] });
  const wire = new Wire(port, "GET /stream HTTP/1.0\r\n\r\n");
  await wire.gets("first");
  read();
  expect(await wire.closed).toBe("ECONNRESET");
});

it("aborts the signal when the client disconnects", async () => {
  const { port, held } = await serve();
  const wire = new Wire(port, headOf("GET /held"));
  await until("the route works", () => held.length === 1);
  expect(held[0]?.aborted).toBe(false);
  wire.socket.destroy();
  await until("the request is aborted", () => held[0]?.aborted === true);
});

it("answers probes at the limit, and replaces idle connections but not busy ones", async () => {
  const { port, held, gate } = await serve({ maxRequests: 2 });
  const busy = [ask(port, "GET /held"), ask(port, "GET /held")];
  await until("the port is full", () => held.length === 2);
  const idle = new Wire(port, headOf("GET /health"));
  await idle.gets("works");
  const silent = Array.from({ length: 70 }, () => new Wire(port));
  await Promise.all([idle.closed, silent[0]?.closed]);
  expect(await ask(port, "GET /health")).toBe("200 works");
  const refused = new Wire(port, headOf("GET /who"));
  await refused.closed;
  expect(refused.received).toMatch(/^HTTP\/1.1 503 .*retry-after.*max_concurrent_client_num/s);
  gate.resolve();
  expect(await Promise.all(busy)).toEqual(["200 released", "200 released"]);
  expect(await ask(port, "GET /who")).toBe("200 /");
});

it("serves another user while one has filled the port", async () => {
  const { port, held } = await serve({ maxRequests: 4 });
  for (let i = 0; i < 4; i++) new Wire(port, headOf("GET /held?u=ann&p=a"));
  await until("the port is full", () => held.length === 4);
  expect(await ask(port, "GET /who?u=ann&p=a")).toMatch(/^503 /);
  expect(await ask(port, "GET /who?u=bob&p=b")).toBe("200 bob/b");
});

it("lets requests finish while it drains, refuses new ones, and still answers probes", async () => {
  const { server, port, held, gate } = await serve();
  const running = ask(port, "GET /held");
  await until("the route works", () => held.length === 1);
  let isDrained = false;
  const drained = server.drain(5000).then(() => {
    isDrained = true;
  });
  expect(await ask(port, "GET /who")).toMatch(/^503 SHUTTING_DOWN/);
  expect([await ask(port, "GET /health"), isDrained]).toEqual(["200 works", false]);
  gate.resolve();
  await drained;
  expect(await running).toBe("200 released");
});

it("aborts the requests that outlast the grace period", async () => {
  const { server, port, held, time } = await serve();
  const running = exchange(port, "GET /held");
  await until("the route works", () => held.length === 1);
  const drained = server.drain(5000);
  time.fire();
  await drained;
  expect([await running, held[0]?.aborted]).toEqual(["", true]);
});

it("replaces an idle connection at the open file limit without counting a refusal", async () => {
  const budget = new ConnectionBudget(1024, () => 8, systemClock);
  const { port, lines, gate } = await serve({ rules: { budget } });
  gate.resolve();
  for (let i = 0; i < 9; i++)
    await new Wire(port, headOf("POST /held?u=a&p=b", { "content-length": 0 })).gets("released");
  expect(budget.admitted.size).toBe(8);
  expect(budget.refusals).toBeUndefined();
  expect(JSON.stringify(lines)).toContain("closed an idle connection");
});

it.each(["identity", "gzip"])(
  "has sent a chunk as %s before it asks for the next, which may overwrite it",
  async (coding) => {
    // Together they exceed the buffers of the socket.
    const codes = Array.from({ length: 80 }, (_, at) => at);
    const chunk = new Uint8Array(300_000);
    async function* body(): AsyncGenerator<Uint8Array> {
      for (const code of codes) yield chunk.fill(code);
    }
    const { url } = await serve({ routes: [route("/reused", () => ({ status: 200, body: body() }))] });
    const response = await fetch(`${url}/reused`, { headers: { "accept-encoding": coding } });
    expect(response.headers.get("content-encoding") ?? "identity").toBe(coding);
    const expected = Buffer.concat(codes.map((code) => Buffer.alloc(chunk.length, code)));
    expect(expected.equals(await response.bytes())).toBe(true);
  },
);
