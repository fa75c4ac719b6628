import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { type Address, nullLogger } from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import { CLIENT_SERVICE } from "@ringtide/proto";
import { createGrpcJsNet, type GrpcJsNetOptions } from "@ringtide/rpc/grpc-js";
import { describe, expect, it, onTestFinished } from "vitest";
import { TargetCluster } from "../src/target-cluster.ts";

// These tests use real sockets, because the hints depend on the errors that rpc reports for them.

const HOST = "127.0.0.1";
type Tls = Pick<GrpcJsNetOptions, "tls">;
const netWith = (tls: Tls) =>
  createGrpcJsNet({ logger: nullLogger, metrics: createMetrics(), clock: systemClock, ...tls });

function greet(address: Address, tls: Tls = {}) {
  const target = new TargetCluster(netWith(tls), { addresses: [address], credentials: () => undefined });
  onTestFinished(() => target.close());
  return target.greet({}, new AbortController().signal);
}

/** Starts a TCP server that calls `drop` when a client has sent its first bytes. */
async function listen(drop: (socket: Socket) => void) {
  const server = createServer((socket) => socket.on("error", () => undefined).once("data", () => drop(socket)));
  await once(server.listen(0, HOST), "listening");
  onTestFinished(() => void server.close());
  return { server, address: { host: HOST, port: (server.address() as AddressInfo).port } };
}

const unreachable = (key: string) => ({ code: "NET_UNREACHABLE", message: expect.stringContaining(key) });

describe.each<[string, Tls]>([
  ["without TLS", {}],
  ["with TLS", { tls: {} }],
])("%s", (_, tls) => {
  it("names is_sync_enable when the port is closed", async () => {
    const { server, address } = await listen(() => undefined);
    await once(server.close(), "close");
    await expect(greet(address, tls)).rejects.toMatchObject(unreachable("is_sync_enable"));
  });

  it("names ip_white_list when the peer resets the connection", async () => {
    const { address } = await listen((socket) => socket.resetAndDestroy());
    await expect(greet(address, tls)).rejects.toMatchObject(unreachable("ip_white_list"));
  });
});

it("names ip_white_list when the peer closes the connection", async () => {
  const { address } = await listen((socket) => socket.end());
  await expect(greet(address)).rejects.toMatchObject(unreachable("ip_white_list"));
});

it("names sync_server_port when the port serves something else", async () => {
  const options = { service: CLIENT_SERVICE, handlers: {}, maxConnections: 10, maxMessageBytes: 1e6 };
  const listener = await netWith({}).listen({ host: HOST, port: 0 }, options);
  onTestFinished(() => listener.close(0));
  await expect(greet(listener.address)).rejects.toMatchObject({
    code: "UNSUPPORTED",
    message: expect.stringContaining("sync_server_port"),
  });
});
