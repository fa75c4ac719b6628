import { spawn } from "node:child_process";
import { once } from "node:events";
import { type AddressInfo, connect as connectTcp, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { type Net, nullLogger } from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import { createNet } from "@ringtide/rpc";
import { amount, eventually, HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { connect, parseAddress } from "../src/index.ts";
import { deadAddress, FakeNode } from "./fake-node.ts";

/** How long each unanswered connection attempt takes. The client's own value is 1 s. */
const CONNECT_TIMEOUT_MS = amount(200, 1000);
/** A timeout that expires during the second attempt. */
const OPEN_TIMEOUT_MS = 1.5 * CONNECT_TIMEOUT_MS;

const real = createNet({ logger: nullLogger, metrics: createMetrics(), clock: systemClock });
const net: Net = {
  ...real,
  connect: (address, options) => real.connect(address, { ...options, connectTimeoutMs: CONNECT_TIMEOUT_MS }),
};

/** A node that is unresponsive for its first `silences` connections, which the operating system still accepts. */
async function silentNode(silences: number) {
  const node = await new FakeNode().start();
  const sockets: Socket[] = [];
  const front = createServer((socket) => {
    socket.on("error", () => socket.destroy());
    if (sockets.push(socket) <= silences) return;
    const behind = connectTcp(parseAddress(node.address)).on("error", () => socket.destroy());
    socket.pipe(behind).pipe(socket);
  });
  await once(front.listen(0, "127.0.0.1"), "listening");
  onTestFinished(async () => {
    for (const socket of sockets) socket.destroy();
    front.close();
    await node.stop();
  });
  return { address: `127.0.0.1:${(front.address() as AddressInfo).port}`, node, connections: () => sockets.length };
}

it("a session opens at a node that was unresponsive for some seconds", async () => {
  const { address, node } = await silentNode(2);
  const session = await connect({ net, addresses: [address], openTimeoutMs: HANG_LIMIT_MS });
  await session.close();
  expect(node.opened).toHaveLength(1);
});

it("the other nodes are tried before a silent one is retried", async () => {
  const [silent, other] = [await silentNode(Number.POSITIVE_INFINITY), await silentNode(0)];
  const session = await connect({ net, addresses: [silent.address, other.address], openTimeoutMs: HANG_LIMIT_MS });
  await session.close();
  expect(silent.connections()).toBeLessThanOrEqual(other.connections());
  expect(other.node.opened).toHaveLength(1);
});

it("a node that stays silent is abandoned after openTimeoutMs", async () => {
  const { address } = await silentNode(Number.POSITIVE_INFINITY);
  // Pings open connections too, so this counts the calls.
  let attempts = 0;
  const counting: Net = {
    ...net,
    connect: (...args) => {
      const connection = net.connect(...args);
      const unary = connection.unary.bind(connection);
      connection.unary = (method, ...rest) => {
        if (method === "OpenSession") attempts++;
        return unary(method, ...rest);
      };
      return connection;
    },
  };
  const sinceMs = performance.now();
  await expect(connect({ net: counting, addresses: [address], openTimeoutMs: OPEN_TIMEOUT_MS })).rejects.toMatchObject({
    code: "NET_UNREACHABLE",
    message: expect.stringContaining(`${address} did not accept a connection`) as string,
  });
  expect(performance.now() - sinceMs).toBeGreaterThanOrEqual(OPEN_TIMEOUT_MS);
  expect(attempts).toBeOneOf([1, 2]);
});

it("a silent node does not hide the error of the last one", async () => {
  const [silent, dead] = [await silentNode(Number.POSITIVE_INFINITY), await deadAddress()];
  await expect(
    connect({ net, addresses: [silent.address, dead], openTimeoutMs: OPEN_TIMEOUT_MS }),
  ).rejects.toMatchObject({
    message: expect.stringContaining(dead) as string,
  });
});

it("a node that refuses the connection is abandoned immediately", async () => {
  const dead = await deadAddress();
  // Longer than a test may take.
  const opening = connect({ addresses: [dead], openTimeoutMs: 3_600_000 });
  await expect(opening).rejects.toMatchObject({ code: "NET_UNREACHABLE" });
});

it("pings to a silent node do not keep a program alive that never closes its session", async () => {
  const [silent, other] = [await silentNode(Number.POSITIVE_INFINITY), await silentNode(0)];
  const script = `
    import { connect } from ${JSON.stringify(join(import.meta.dirname, "../src/index.ts"))};
    const session = await connect({ addresses: process.argv.slice(1), openTimeoutMs: ${HANG_LIMIT_MS} });
    process.stdin.resume();
    while (!process.stdin.readableEnded) await session.execute("SELECT s FROM root.sg.d1");
  `;
  const args = ["--input-type=module", "-e", script, silent.address, other.address];
  const program = spawn(process.execPath, args, { stdio: ["pipe", "inherit", "inherit"] });
  onTestFinished(() => void program.kill("SIGKILL"));
  const exit = once(program, "exit");
  await eventually("the silent node is pinged", () => silent.connections() > 1);
  program.stdin.end();
  expect(await exit).toEqual([0, null]);
});
