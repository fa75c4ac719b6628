import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { createServer } from "node:tls";
import { createCertificate } from "@ringtide/certs";
import { type Connection, type Listener, nullLogger, RingtideError } from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import { HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { describe, expect, it, onTestFinished } from "vitest";
import {
  authority,
  CertificateDirectory,
  certificatesOf,
  DAY_MS,
  foreignAuthority,
  keepLines,
  LOCAL,
} from "../../../test/support/tls.ts";
import { type CallTls, createNet, type PortRules } from "../src/index.ts";

const SERVICE = "test.Echo";
const HOST = "127.0.0.1";

interface Endpoint {
  readonly listener: Listener;
  readonly lines: ReturnType<typeof keepLines>["lines"];
  readonly metrics: ReturnType<typeof createMetrics>;
}

async function open(rules: PortRules): Promise<Endpoint> {
  const { logger, lines } = keepLines();
  const metrics = createMetrics();
  const net = createNet({ logger, metrics, clock: systemClock, rulesOf: () => rules });
  const handlers = { unary: { Echo: async (request: Uint8Array) => request } };
  const listener = await net.listen(
    { host: HOST, port: 0 },
    { service: SERVICE, handlers, maxConnections: 10, maxMessageBytes: 1000 },
  );
  onTestFinished(() => listener.close(0));
  return { listener, lines, metrics };
}

function connect({ listener }: Endpoint, tls?: CallTls, host = HOST, logger = nullLogger): Connection {
  const net = createNet({ logger, metrics: createMetrics(), clock: systemClock, ...(tls && { tls }) });
  const connection = net.connect(
    { host, port: listener.address.port },
    { service: SERVICE, metadata: {}, maxMessageBytes: 1000, connectTimeoutMs: HANG_LIMIT_MS },
  );
  onTestFinished(() => connection.close());
  return connection;
}

/** "ok", or code and text of the error. */
async function outcome(connection: Connection): Promise<string> {
  try {
    await connection.unary("Echo", Uint8Array.of(1, 2), { timeoutMs: HANG_LIMIT_MS });
    return "ok";
  } catch (error) {
    if (error instanceof RingtideError) return `${error.code}: ${error.message}`;
    throw error;
  }
}

const CLIENT = { authorities: authority.certificate };

describe("a port for clients", () => {
  it.each([
    ["off", undefined, "ok"],
    ["off", CLIENT, /^TLS_FAILED: .*does not use TLS: connect without it/],
    ["optional", undefined, "ok"],
    ["optional", CLIENT, "ok"],
    ["required", undefined, /^TLS_FAILED: .*accepts only TLS connections/],
    ["required", CLIENT, "ok"],
  ])("with tls=%s answers a caller with TLS %o: %s", async (mode, tls, expected) => {
    const certificates = await certificatesOf();
    const endpoint = await open(
      mode === "off" ? {} : { tls: { certificates, isRequired: mode === "required", asksCertificate: false } },
    );
    for (const host of [HOST, "localhost"]) expect(await outcome(connect(endpoint, tls, host))).toMatch(expected);
  });

  it("logs and counts a plain caller of a port that requires TLS", async () => {
    const certificates = await certificatesOf();
    const endpoint = await open({ tls: { certificates, isRequired: true, asksCertificate: false } });
    await outcome(connect(endpoint));
    expect(endpoint.lines).toEqual([
      {
        level: "warn",
        message: "refused a connection",
        fields: expect.objectContaining({ code: "TLS_FAILED", reason: expect.stringContaining("does not use TLS") }),
      },
    ]);
    expect(await endpoint.metrics.render()).toMatch(/^ringtide_net_tls_failures_total\{.*\} 1$/m);
  });

  it("is verified by its callers", async () => {
    const certificates = await certificatesOf({ hosts: ["db1.example.org"] });
    const endpoint = await open({ tls: { certificates, isRequired: true, asksCertificate: false } });
    expect(await outcome(connect(endpoint, CLIENT))).toMatch(
      /^TLS_FAILED: .*for DNS:db1.example.org, not for 127.0.0.1/,
    );
    expect(await outcome(connect(endpoint, { ...CLIENT, serverName: "db1.example.org" }))).toBe("ok");
    const unknown = /^TLS_FAILED: .*not signed by a trusted authority.*subject CN=db1.example.org.*valid from/;
    expect(await outcome(connect(endpoint, {}))).toMatch(unknown);
    expect(await outcome(connect(endpoint, { authorities: foreignAuthority.certificate }))).toMatch(unknown);
    expect(await outcome(connect(endpoint, { isUnverified: true }))).toBe("ok");
  });
});

it("a caller hears that the certificate of a node has expired, and whose it is", async () => {
  const expired = await createCertificate(authority, LOCAL, { fromMs: Date.now() - 2 * DAY_MS, days: 1 });
  const server = createServer({ cert: expired.certificate, key: expired.key }).listen(0, HOST);
  await once(server, "listening");
  onTestFinished(() => void server.close());
  const net = createNet({ logger: nullLogger, metrics: createMetrics(), clock: systemClock, tls: CLIENT });
  const { port } = server.address() as AddressInfo;
  const options = { service: SERVICE, metadata: {}, maxMessageBytes: 1000, connectTimeoutMs: HANG_LIMIT_MS };
  const connection = net.connect({ host: HOST, port }, options);
  onTestFinished(() => connection.close());
  expect(await outcome(connection)).toMatch(/^TLS_FAILED: .*has expired: subject CN=localhost.*valid from .* to /);
});

describe("a port for nodes", () => {
  it("takes TLS only from callers with a certificate of its authorities", async () => {
    const certificates = await certificatesOf();
    const endpoint = await open({ tls: { certificates, isRequired: true, asksCertificate: true } });
    expect(await outcome(connect(endpoint, { certificates: await certificatesOf(), isOptional: false }))).toBe("ok");
    expect(await outcome(connect(endpoint, CLIENT))).toMatch(/^TLS_FAILED: .*certificate required/);
    const foreign = await certificatesOf({
      signedBy: foreignAuthority,
      trusts: foreignAuthority.certificate + authority.certificate,
    });
    expect(await outcome(connect(endpoint, { certificates: foreign, isOptional: false }))).toMatch(
      /^NET_UNREACHABLE: \S+ (closed the connection after the TLS handshake|cannot be reached)/,
    );
    expect(endpoint.lines.map(({ fields }) => fields["reason"])).toEqual([
      "peer did not return a certificate",
      expect.stringContaining("no certificate signed by tls_authorities"),
    ]);
  });
});

describe("a connection between nodes", () => {
  it.each([
    ["off", "off", "ok"],
    ["off", "optional", "ok"],
    ["optional", "off", "ok"],
    ["optional", "optional", "ok"],
    ["optional", "required", "ok"],
    ["required", "optional", "ok"],
    ["required", "required", "ok"],
  ])("from tls=%s to tls=%s works and causes no line in a log", async (from, to, expected) => {
    const certificates = await certificatesOf();
    const endpoint = await open(
      to === "off" ? {} : { tls: { certificates, isRequired: to === "required", asksCertificate: true } },
    );
    const { logger, lines } = keepLines();
    const tls = from === "off" ? undefined : { certificates: await certificatesOf(), isOptional: from === "optional" };
    const connection = connect(endpoint, tls, HOST, logger);
    expect(await outcome(connection)).toBe(expected);
    connection.close();
    await endpoint.listener.close(100);
    expect([...lines, ...endpoint.lines]).toEqual([]);
    expect(await endpoint.metrics.render()).not.toMatch(/^ringtide_net_(garbage|tls_failures)_total\{.*\} [1-9]/m);
  });

  it("falls back to a plain connection while the other node allows it", async () => {
    const endpoint = await open({
      tls: { certificates: await certificatesOf({ hosts: ["elsewhere"] }), isRequired: false, asksCertificate: true },
    });
    const { logger, lines } = keepLines();
    const tls = { certificates: await certificatesOf(), isOptional: true };
    expect(await outcome(connect(endpoint, tls, HOST, logger))).toBe("ok");
    expect(lines).toEqual([
      expect.objectContaining({
        fields: expect.objectContaining({ reason: expect.stringContaining("DNS:elsewhere") }),
      }),
    ]);
  });
});

describe("the certificate of a node", () => {
  it("has to fit when the node starts", async () => {
    const directory = new CertificateDirectory();
    const good = await createCertificate(authority, LOCAL, { fromMs: Date.now() - DAY_MS, days: 30 });
    const refusal = () =>
      certificatesFrom(directory).catch((error: RingtideError) => `${error.code}: ${error.message}`);
    const { tls_certificate: file, tls_key: keyFile } = directory.files;
    expect(await refusal()).toContain(`CONFIG_INVALID_VALUE: tls_certificate: ${file} cannot be read`);
    directory.write(good, "no certificate");
    expect(await refusal()).toContain("tls_authorities");
    directory.write(good, foreignAuthority.certificate);
    expect(await refusal()).toContain("is not signed by any of tls_authorities");
    directory.write({ ...good, key: authority.key });
    expect(await refusal()).toContain(`tls_key: ${keyFile} is not the key of tls_certificate`);
    directory.write({ ...good, key: "no key" });
    expect(await refusal()).toContain(`tls_key: ${keyFile} has no usable key`);
    directory.write(await createCertificate(authority, LOCAL, { fromMs: Date.now() - 2 * DAY_MS, days: 1 }));
    expect(await refusal()).toContain("expired on");
    directory.write(await createCertificate(authority, LOCAL, { fromMs: Date.now() + DAY_MS, days: 1 }));
    expect(await refusal()).toContain("is not valid before");
    directory.write(await createCertificate(authority, ["db1"], { fromMs: Date.now() - DAY_MS, days: 30 }));
    expect(await refusal()).toContain("is for DNS:db1, but others reach this node as localhost");
  });

  async function certificatesFrom(directory: CertificateDirectory) {
    const { Certificates } = await import("../src/index.ts");
    return Certificates.open({ files: directory.files, host: "localhost", clock: systemClock, logger: nullLogger });
  }
});
