/** What only the real handshake with a pre-shared key can show. The rest is in the conformance tests. */

import { once } from "node:events";
import { readFileSync } from "node:fs";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { pipeline } from "node:stream";
import { type ConnectionOptions, connect as connectTls, TLSSocket } from "node:tls";
import { acceptedKey, type Listener, nullLogger, type PeerKeys } from "@ringtide/common";
import { TestKeys, testKey } from "@ringtide/common/conformance";
import { createMetrics, systemClock } from "@ringtide/common/node";
import { HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { localCertificateFiles } from "../../../test/support/tls.ts";
import { createNet } from "../src/index.ts";
import { KEY_MARKER } from "../src/settings.ts";

const HOST = "127.0.0.1";
const SERVICE = { service: "test.Echo", maxMessageBytes: 1024 };
const KEY = testKey(1);
const net = createNet({ logger: nullLogger, metrics: createMetrics(), clock: systemClock });

async function listen(keys: PeerKeys): Promise<Listener> {
  const handlers = { unary: { Echo: async (request: Uint8Array) => request } };
  const listener = await net.listen({ host: HOST, port: 0 }, { ...SERVICE, handlers, maxConnections: 10, keys });
  onTestFinished(() => listener.close(0));
  return listener;
}

function echo(port: number): Promise<Uint8Array> {
  const options = { ...SERVICE, metadata: {}, connectTimeoutMs: HANG_LIMIT_MS, keys: new TestKeys(KEY) };
  const connection = net.connect({ host: HOST, port }, options);
  onTestFinished(() => connection.close());
  return connection.unary("Echo", Uint8Array.of(1), { timeoutMs: HANG_LIMIT_MS });
}

function handshake(port: number, options: ConnectionOptions): TLSSocket {
  const tcp = connect(port, HOST);
  tcp.write(Uint8Array.of(KEY_MARKER));
  const socket = connectTls({ socket: tcp, rejectUnauthorized: false, ...options });
  onTestFinished(() => void socket.destroy());
  return socket.resume();
}

it("a caller sends nothing to a server that presents a certificate instead of the key", async () => {
  const files = await localCertificateFiles();
  const material = { cert: readFileSync(files.tls_certificate), key: readFileSync(files.tls_key) };
  let receivedBytes = 0;
  let closed: Promise<unknown> | undefined;
  const server = createServer((tcp: Socket) =>
    tcp.once("readable", () => {
      tcp.read(1);
      const socket = new TLSSocket(tcp, { isServer: true, ...material });
      socket.on("data", (bytes: Buffer) => {
        receivedBytes += bytes.length;
        socket.destroy();
      });
      closed = new Promise((resolve) => socket.on("close", resolve).on("error", resolve));
    }),
  );
  await once(server.listen(0, HOST), "listening");
  onTestFinished(() => void server.close());
  await expect(echo((server.address() as AddressInfo).port)).rejects.toMatchObject({
    details: { keyProblem: "unsupported" },
  });
  await closed;
  expect(receivedBytes).toBe(0);
});

it("a caller in the old protocol does not send its secret to a port that has ended that protocol", async () => {
  const { port } = (await listen(new TestKeys(KEY))).address;
  const sent: Buffer[] = [];
  const relay = createServer((tcp: Socket) => {
    const onward = connect(port, HOST);
    tcp.on("data", (bytes: Buffer) => sent.push(bytes));
    pipeline(tcp, onward, tcp, () => undefined);
  });
  await once(relay.listen(0, HOST), "listening");
  onTestFinished(() => void relay.close());
  // HTTP/2 does not compress these characters.
  const metadata = { "ringtide-secret": "<{^}>".repeat(8) };
  const keys = new TestKeys().set({ acceptsOldProtocol: true });
  const address = { host: HOST, port: (relay.address() as AddressInfo).port };
  const connection = net.connect(address, { ...SERVICE, metadata, connectTimeoutMs: HANG_LIMIT_MS, keys });
  onTestFinished(() => connection.close());
  await expect(connection.unary("Echo", Uint8Array.of(1), { timeoutMs: HANG_LIMIT_MS })).rejects.toMatchObject({
    code: "UNAUTHENTICATED",
  });
  expect(Buffer.concat(sent).includes(metadata["ringtide-secret"])).toBe(false);
});

it("a session ticket does not replace the key", async () => {
  const { port } = (await listen(new TestKeys(KEY))).address;
  const first = handshake(port, { pskCallback: () => ({ identity: KEY.id, psk: KEY.bytes }) });
  const [session] = (await once(first, "session")) as [Buffer];
  await expect(once(handshake(port, { session }), "secureConnect")).rejects.toThrow(/alert/);
});

it.each(["", "__proto__", "k".repeat(255), "é\n"])(
  "the identity %j is refused, and the port goes on",
  async (identity) => {
    const { port } = (await listen(new TestKeys(KEY))).address;
    const socket = handshake(port, { pskCallback: () => ({ identity, psk: KEY.bytes }) });
    await expect(once(socket, "secureConnect")).rejects.toThrow(/SSL|alert/);
    expect([...(await echo(port))]).toEqual([1]);
  },
);

it("a local key is not accepted from another machine", () => {
  const keys = new TestKeys({ ...KEY, isLocalOnly: true });
  expect([acceptedKey(keys, KEY.id, true)?.id, acceptedKey(keys, KEY.id, false)]).toEqual([KEY.id, undefined]);
});
