import { once } from "node:events";
import { createServer as createHttpServer } from "node:http";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import { type Address, type Connection, type Listener, type Net, nullLogger } from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import { eventually, freePort, HANG_LIMIT_MS, letTimePass } from "@ringtide/testkit/testing";
import { describe, expect, it, onTestFinished } from "vitest";
import { authority, certificatesOf, foreignAuthority } from "../../../test/support/tls.ts";
import { createGrpcJsNet, type GrpcJsNetOptions } from "../src/grpc-js/index.ts";
import { type ClientTls, createNet, type NetOptions } from "../src/index.ts";
import { KEEPALIVE_INTERVAL_MS } from "../src/settings.ts";
import { SlowLink } from "./support/slow-link.ts";

/* What the grpc-js adapter promises beyond the conformance tests. test/e2e/sync/proxy.test.ts uses a real proxy. */

const SERVICE = "test.Echo";
const HOST = "127.0.0.1";
const LIMITS = { maxConnections: 10, maxMessageBytes: 8 * 1024 * 1024 };
const TIMEOUT = { timeoutMs: HANG_LIMIT_MS };
const ENVIRONMENT = { logger: nullLogger, metrics: createMetrics(), clock: systemClock };

async function listen(options: Partial<NetOptions> = {}, port = 0): Promise<Listener> {
  const unary = {
    Echo: async (request: Uint8Array) => request.subarray(0, 1),
    Never: () => new Promise<never>(() => {}),
  };
  const serverStream = {
    async *Thirty() {
      for (let i = 0; i < 30; i++) yield new Uint8Array(128 * 1024);
    },
  };
  const net = createNet({ ...ENVIRONMENT, ...options });
  const listener = await net.listen(
    { host: HOST, port },
    { service: SERVICE, handlers: { unary, serverStream }, ...LIMITS },
  );
  onTestFinished(() => listener.close(0));
  return listener;
}

function dial(net: Net, address: Address, connectTimeoutMs = HANG_LIMIT_MS): Connection {
  const connection = net.connect(address, { service: SERVICE, metadata: {}, connectTimeoutMs, ...LIMITS });
  onTestFinished(() => connection.close());
  return connection;
}

const grpcJs = (options: Partial<GrpcJsNetOptions> = {}): Net => createGrpcJsNet({ ...ENVIRONMENT, ...options });
const echo = (connection: Connection): Promise<Uint8Array> => connection.unary("Echo", Uint8Array.of(1), TIMEOUT);

/** Starts a server, and tracks its open connections. */
async function serve(server: Server): Promise<{ readonly address: Address; readonly sockets: Set<Socket> }> {
  const sockets = new Set<Socket>();
  server.on("connection", (socket) => {
    sockets.add(socket.on("error", () => undefined));
    socket.on("end", () => socket.destroy()).on("close", () => sockets.delete(socket));
  });
  await once(server.listen(0, HOST), "listening");
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return { address: { host: HOST, port: (server.address() as AddressInfo).port }, sockets };
}

/** A proxy that answers every CONNECT with this status. It opens tunnels to this machine only. */
async function proxyWith(status: number, login = "edge:secret") {
  const server = createHttpServer().on("connect", ({ url = "", rawHeaders }, near) => {
    near.write(`HTTP/1.1 ${status} ${rawHeaders.join(" ")}\r\n\r\n`);
    if (status !== 200) return void near.resume();
    const far = connect(Number(url.split(":").at(-1)), HOST).on("error", () => near.destroy());
    near.on("close", () => far.destroy());
    near.pipe(far).pipe(near);
  });
  const { address, sockets } = await serve(server);
  const [user = "", password = ""] = login.split(":");
  return { sockets, proxyOf: () => ({ address, user, password, source: "https_proxy" }) };
}

describe("TLS", () => {
  const trusted = { authorities: authority.certificate };

  it.each<[string, string[] | undefined, ClientTls | undefined, string]>([
    ["a trusted certificate", [HOST], trusted, "ok"],
    ["a foreign CA", [HOST], { authorities: foreignAuthority.certificate }, "TLS_FAILED"],
    ["the system's CAs", [HOST], {}, "TLS_FAILED"],
    ["a certificate for another name", ["other.test"], trusted, "TLS_FAILED"],
    ["the name that the caller expects", ["other.test"], { ...trusted, serverName: "other.test" }, "ok"],
    ["no verification", ["other.test"], { isUnverified: true }, "ok"],
    ["a port without TLS", undefined, trusted, "TLS_FAILED"],
    ["a caller without TLS", [HOST], undefined, "TLS_FAILED"],
  ])("with %s has the outcome of our own transport, also through a proxy", async (_, hosts, tls, code) => {
    const certificates = hosts && (await certificatesOf({ hosts }));
    const rules = certificates === undefined ? {} : { tls: { certificates, isRequired: true, asksCertificate: false } };
    const { address } = await listen({ rulesOf: () => rules });
    const outcome = (net: Net): Promise<string> =>
      echo(dial(net, address)).then(
        () => "ok",
        (error: { code: string; message: string }) => `${error.code} ${error.message.replace(/ \(through .*?\)/, "")}`,
      );
    const own = await outcome(createNet({ ...ENVIRONMENT, ...(tls && { tls }) }));
    expect(own.split(" ")[0]).toBe(code);
    expect(await outcome(grpcJs({ ...(tls && { tls }) }))).toBe(own);
    expect(await outcome(grpcJs({ ...(tls && { tls }), proxyOf: (await proxyWith(200)).proxyOf }))).toBe(own);
  });
});

describe("a proxy", () => {
  const target = { host: "hq.test", port: 5555 };

  it.each([
    [407, "edge:secret", "PROXY_REFUSED", "rejects the user or password (HTTP 407 Proxy Authentication Required)"],
    [407, "edge", "PROXY_REFUSED", "requires a password"],
    [407, "", "PROXY_REFUSED", "requires a user and password"],
    [403, "edge:secret", "PROXY_REFUSED", "refuses a tunnel to hq.test:5555 (HTTP 403 Forbidden)"],
    [503, "edge:secret", "NET_UNREACHABLE", "cannot connect to hq.test:5555: HTTP 503"],
  ])("that answers %i to the login '%s' gives %s, and its connection is closed", async (status, login, code, text) => {
    const { proxyOf, sockets } = await proxyWith(status, login);
    const error = await echo(dial(grpcJs({ proxyOf }), target)).catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ code, message: expect.stringContaining(text) });
    expect(String(error)).toContain("To connect directly, set proxy=none");
    expect(String(error)).not.toMatch(/secret|Basic \S+=/);
    await eventually("the connection is closed", () => sockets.size === 0);
  });

  it("that is down is named, and is not taken for the target", async () => {
    const proxy = { address: { host: HOST, port: await freePort() }, user: "", password: "", source: "proxy" };
    const error = await echo(dial(grpcJs({ proxyOf: () => proxy }), target)).catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({
      code: "NET_UNREACHABLE",
      message: expect.stringMatching(/^the proxy .*ECONNREFUSED/),
    });
    expect(error).not.toHaveProperty("details.errno");
  });

  it("that never answers is given up, and its connection is closed", async () => {
    const { address, sockets } = await serve(createServer((socket) => socket.resume()));
    const net = grpcJs({ proxyOf: () => ({ address, user: "", password: "", source: "proxy" }) });
    await expect(echo(dial(net, target, 200))).rejects.toMatchObject({
      code: "NET_UNREACHABLE",
      details: { isSilent: true },
    });
    await eventually("the connection is closed", () => sockets.size === 0);
  });

  it("resolves the target's name, against which the certificate is checked", async () => {
    const tls = {
      certificates: await certificatesOf({ hosts: ["hq.test"] }),
      isRequired: true,
      asksCertificate: false,
    };
    const { port } = (await listen({ rulesOf: () => ({ tls }) })).address;
    const net = grpcJs({ tls: { authorities: authority.certificate }, proxyOf: (await proxyWith(200)).proxyOf });
    expect(await echo(dial(net, { host: "hq.test", port }))).toHaveLength(1);
  });
});

describe("a connection", () => {
  it("resolves a host name, and says if it cannot", async () => {
    const { port } = (await listen()).address;
    expect(await echo(dial(grpcJs(), { host: "localhost", port }))).toHaveLength(1);
    // DNS allows 63 characters in a label, so the system rejects this name without asking a name server.
    await expect(echo(dial(grpcJs(), { host: `${"x".repeat(64)}.invalid`, port }))).rejects.toMatchObject({
      code: "NET_UNREACHABLE",
      message: expect.stringContaining("its name does not resolve"),
    });
  });

  it("succeeds with the first call after the server is back, however often it has failed", async () => {
    const port = await freePort();
    const connection = dial(grpcJs(), { host: HOST, port });
    for (let outage = 0; outage < 3; outage++) {
      for (let i = 0; i < 5; i++) await expect(echo(connection)).rejects.toThrow();
      const listener = await listen({}, port);
      expect(await echo(connection)).toHaveLength(1);
      await listener.close(0);
    }
  });

  it("keeps the responses of a stopped server for a reader that pauses beyond the next ping", async () => {
    const listener = await listen();
    let received = 0;
    for await (const _ of dial(grpcJs(), listener.address).serverStream("Thirty", new Uint8Array(0), TIMEOUT))
      if (++received === 1)
        await Promise.all([listener.close(HANG_LIMIT_MS), letTimePass(0.6 * KEEPALIVE_INTERVAL_MS)]);
    expect(received).toBe(30);
  });

  async function overLink(
    bytesPerSecond: number,
    server: Partial<NetOptions> = {},
  ): Promise<{ link: SlowLink; connection: Connection }> {
    const link = await SlowLink.open((await listen(server)).address.port, bytesPerSecond);
    onTestFinished(() => link.close());
    return { link, connection: dial(grpcJs({ keepAliveIntervalMs: 500 }), { host: HOST, port: link.port }) };
  }

  it("outlasts a transfer behind which its pings wait for several intervals", async () => {
    // As in production, the port pings more often than the caller checks.
    const { connection } = await overLink(3_000_000, { keepAliveIntervalMs: 250 });
    expect(await connection.unary("Echo", new Uint8Array(6_000_000), TIMEOUT)).toHaveLength(1);
  });

  it("notices a link that loses everything, and connects again", async () => {
    const { link, connection } = await overLink(1e9);
    const call = connection.unary("Never", new Uint8Array(0), TIMEOUT).catch((error: unknown) => error);
    await echo(connection);
    link.state = "cut";
    expect(await call).toMatchObject({ code: "NET_CLOSED" });
    link.state = "up";
    expect(await echo(connection)).toHaveLength(1);
  });
});
