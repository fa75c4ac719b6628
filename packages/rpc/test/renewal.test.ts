import { connect } from "node:tls";
import { createCertificate } from "@ringtide/certs";
import { nullLogger } from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import { eventually, HANG_LIMIT_MS, letTimePass } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import {
  authority,
  CertificateDirectory,
  certificatesOf,
  DAY_MS,
  keepLines,
  LOCAL,
} from "../../../test/support/tls.ts";
import { createNet } from "../src/index.ts";

const SERVICE = "test.Echo";
const HOST = "127.0.0.1";

/** The expiry time of the certificate that the port presents to a new connection. */
async function shownEnd(port: number): Promise<number> {
  const socket = connect({ host: HOST, port, rejectUnauthorized: false });
  await new Promise((resolve) => socket.once("secureConnect", resolve));
  const end = Date.parse(socket.getPeerCertificate().valid_to);
  socket.destroy();
  return end;
}

it("new certificates are used without a failed call, and broken ones are not", async () => {
  const directory = new CertificateDirectory();
  const { logger, lines } = keepLines();
  const certificates = await certificatesOf({ logger }, directory);
  const net = createNet({
    logger: nullLogger,
    metrics: createMetrics(),
    clock: systemClock,
    rulesOf: () => ({ tls: { certificates, isRequired: true, asksCertificate: false } }),
    tls: { certificates, isOptional: false },
  });
  const handlers = { unary: { Echo: async (request: Uint8Array) => request } };
  const listener = await net.listen(
    { host: HOST, port: 0 },
    { service: SERVICE, handlers, maxConnections: 1000, maxMessageBytes: 1000 },
  );
  onTestFinished(() => listener.close(0));
  let isOver = false;
  let calls = 0;
  const options = { service: SERVICE, metadata: {}, maxMessageBytes: 1000, connectTimeoutMs: HANG_LIMIT_MS };
  const load = async (): Promise<void> => {
    while (!isOver) {
      const connection = net.connect(listener.address, options);
      for (let i = 0; i < 5; i++, calls++)
        await connection.unary("Echo", Uint8Array.of(i), { timeoutMs: HANG_LIMIT_MS });
      connection.close();
    }
  };
  const working = Promise.all([load(), load(), load()]);
  const linesOf = (level: string) => lines.filter((line) => line.level === level);
  for (const [round, days] of [40, 50, 60].entries()) {
    directory.write(await createCertificate(authority, LOCAL, { fromMs: Date.now() - DAY_MS, days }));
    await eventually("the new certificate is used", () => linesOf("info").length > round);
    expect(Math.round(((await shownEnd(listener.address.port)) - Date.now()) / DAY_MS)).toBe(days - 1);
  }
  directory.replace("tls_certificate", "no certificate");
  await eventually("the broken certificate is refused", () => linesOf("error").length > 0);
  await letTimePass(100); // further checks of the files must not repeat the line
  expect(linesOf("error")).toEqual([
    expect.objectContaining({ fields: { reason: expect.stringContaining("has no certificate in PEM") } }),
  ]);
  expect(Math.round(((await shownEnd(listener.address.port)) - Date.now()) / DAY_MS)).toBe(59);
  await expect.poll(() => calls).toBeGreaterThan(50);
  isOver = true;
  await working;
});

it("a certificate that expires soon causes a warning, once a day", async () => {
  const directory = new CertificateDirectory();
  const { logger, lines } = keepLines();
  await certificatesOf({ logger }, directory);
  directory.write(await createCertificate(authority, LOCAL, { fromMs: Date.now() - DAY_MS, days: 10 }));
  await eventually("the warning is logged", () => lines.some(({ level }) => level === "warn"));
  await letTimePass(100); // further checks of the files must not repeat the line
  expect(lines.map(({ message }) => message)).toEqual([
    "certificate reloaded; new connections use it",
    "the certificate expires soon: renew it",
  ]);
});
