import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { connect, createServer, type TLSSocket } from "node:tls";
import { expect, it, onTestFinished } from "vitest";
import { createAuthority, createCertificate, type Issued } from "../src/index.ts";

const HOST = "127.0.0.1";
const DAY_MS = 86_400_000;
/** TLS checks certificates against the real time. */
const validity = { fromMs: Date.now() - DAY_MS, days: 30 };

const authority = await createAuthority(validity);
const node = await createCertificate(authority, [HOST], validity);

/** Connects with this certificate to a server that shows `node`. Returns whether each side has verified the other. */
async function handshake(caller: Issued): Promise<{ server: boolean; caller: boolean }> {
  const trust = { ca: authority.certificate, rejectUnauthorized: false };
  const server = createServer({ ...trust, cert: node.certificate, key: node.key, requestCert: true });
  await once(server.listen(0, HOST), "listening");
  const { port } = server.address() as AddressInfo;
  const near = connect({ ...trust, host: HOST, port, cert: caller.certificate, key: caller.key });
  const [accepted] = await Promise.all([once(server, "secureConnection"), once(near, "secureConnect")]);
  const far = accepted[0] as TLSSocket;
  onTestFinished(() => {
    for (const socket of [near, far]) socket.destroy();
    server.close();
  });
  return { server: near.authorized, caller: far.authorized };
}

it("one certificate serves a node both as a server and as a client", async () => {
  expect(await handshake(node)).toEqual({ server: true, caller: true });
});

it("a certificate of another authority is not trusted", async () => {
  const foreign = await createCertificate(await createAuthority(validity), [HOST], validity);
  expect(await handshake(foreign)).toEqual({ server: true, caller: false });
});

it("a node cannot use its key to sign a certificate that is trusted", async () => {
  const signed = await createCertificate(node, ["db2"], validity);
  const chain = { ...signed, certificate: signed.certificate + node.certificate };
  expect(await handshake(chain)).toEqual({ server: true, caller: false });
});
