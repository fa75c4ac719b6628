import { createServer } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { getCACertificates, setDefaultCACertificates } from "node:tls";
import { createAuthority, createCertificate } from "@ringtide/certs";
import { freePort } from "@ringtide/testkit/testing";
import { describe, expect, it, onTestFinished } from "vitest";
import { hasTinyproxy, Tinyproxy } from "../../../test/support/tinyproxy.ts";
import { type Environment, openStore } from "../src/index.ts";
import { bytesOf, fastClock, type MockRequest, ports, serveMock, temporaryDirectory } from "./support.ts";

async function upload(endpoint: string, variables: Environment): Promise<void> {
  const keys = { AWS_ACCESS_KEY_ID: "key", AWS_SECRET_ACCESS_KEY: "s" };
  const environment = { HOME: temporaryDirectory(), AWS_ENDPOINT_URL: endpoint, ...keys, ...variables };
  const store = await openStore("s3://bucket", { ...ports, clock: fastClock, environment });
  await store.create("a", bytesOf("content"));
}

async function trustedTlsServer() {
  const validity = { fromMs: Date.now() - 3_600_000, days: 1 };
  const authority = await createAuthority(validity);
  const { certificate: cert, key } = await createCertificate(authority, ["127.0.0.1"], validity);
  const trusted = getCACertificates();
  onTestFinished(() => setDefaultCACertificates(trusted));
  setDefaultCACertificates([authority.certificate]);
  return createTlsServer({ cert, key });
}

describe.runIf(hasTinyproxy)("RINGTIDE_S3_PROXY", () => {
  it.each(["http", "https"])("reaches an %s endpoint only through the proxy", async (scheme) => {
    const requests: MockRequest[] = [];
    const port = await serveMock(scheme === "http" ? createServer() : await trustedTlsServer(), (request) => {
      requests.push(request);
      return [200];
    });
    const proxy = await Tinyproxy.create({
      directory: temporaryDirectory(),
      user: "u",
      password: "right-pw",
      connectPort: port,
    });
    onTestFinished(() => proxy.kill());
    await proxy.start();
    const withPassword = (password: string) =>
      upload(`${scheme}://127.0.0.1:${port}`, { RINGTIDE_S3_PROXY: `http://u:${password}@127.0.0.1:${proxy.port}` });

    const refusal = await withPassword("wrong-pw").then(() => "no error", String);
    expect(refusal).toContain(`through the proxy 127.0.0.1:${proxy.port}`);
    expect(refusal).not.toContain("wrong-pw");
    await withPassword("right%2Dpw");
    expect(requests.map(({ url, body }) => `${url.host}${url.pathname} ${body}`)).toEqual([
      `127.0.0.1:${port}/bucket/a content`,
    ]);
  });
});

it("a failed request says that https_proxy was not used", async () => {
  const closed = `http://127.0.0.1:${await freePort()}`;
  await expect(upload(closed, { https_proxy: closed })).rejects.toThrow("S3 uses RINGTIDE_S3_PROXY, not https_proxy");
});

it.each(["socks5://127.0.0.1:1", "http://u:1/2@127.0.0.1:1", "http://u:5%@127.0.0.1:1"])(
  "%s is refused",
  async (url) => {
    const closed = `http://127.0.0.1:${await freePort()}`;
    await expect(upload(closed, { RINGTIDE_S3_PROXY: url })).rejects.toThrow(/^RINGTIDE_S3_PROXY is invalid/);
  },
);
