/**
 * Measures the cost of a message on a duplex stream and of a unary call. A second process echoes or discards the
 * messages. Both ends run on this machine, so compare rates only within one run.
 */
import { fork } from "node:child_process";
import { type Address, type MessageStream, nullLogger, type ServiceHandlers } from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import { createNet } from "@ringtide/rpc";
import { printHeader } from "../support/header.ts";

const SERVICE = "bench.Stream";
const MAX_MESSAGE_BYTES = 64 * 1024 * 1024;
const DURATION_MS = 2000;

/** The figures of each case, for `--json`. */
const figures: Record<string, string | number>[] = [];

const net = createNet({ logger: nullLogger, metrics: createMetrics(), clock: systemClock });

const handlers: ServiceHandlers = {
  unary: { Answer: async (request) => request },
  duplex: {
    Echo: (stream) => stream.onMessage((message) => stream.write(message)),
    Swallow: (stream) => {
      let bytes = 0;
      stream.onMessage((message) => {
        bytes += message.length;
        if (message.length === 1) stream.write(new TextEncoder().encode(String(bytes)));
      });
    },
  },
};

async function serve(): Promise<void> {
  const options = { service: SERVICE, handlers, maxConnections: 1000, maxMessageBytes: MAX_MESSAGE_BYTES };
  const listener = await net.listen({ host: "127.0.0.1", port: 0 }, options);
  process.send?.(listener.address);
}

function dial(address: Address) {
  return net.connect(address, {
    service: SERVICE,
    metadata: {},
    maxMessageBytes: MAX_MESSAGE_BYTES,
    connectTimeoutMs: 2000,
  });
}

/** Sends in one direction as fast as backpressure allows, then waits for the receiver's byte count. */
async function oneWay(address: Address, messageBytes: number): Promise<void> {
  const connection = dial(address);
  const stream = connection.duplex("Swallow");
  const counted = new Promise((resolve) => stream.onMessage(resolve));
  const message = new Uint8Array(messageBytes).fill(7);
  const start = performance.now();
  const cpu = process.cpuUsage();
  let sent = 0;
  while (performance.now() - start < DURATION_MS) {
    for (let i = 0; i < 16; i++, sent++) if (!stream.write(message)) await stream.drained();
    if (sent % 256 === 0) await new Promise(setImmediate);
  }
  stream.write(new Uint8Array(1));
  await counted;
  const seconds = (performance.now() - start) / 1000;
  const used = process.cpuUsage(cpu);
  const messagesPerSecond = Math.round(sent / seconds);
  const cpuUs = (used.user + used.system) / sent;
  const rate = ((messagesPerSecond * messageBytes) / 1e6).toFixed(0);
  console.log(
    `one way   ${messageBytes} B: ${rate} MB/s, ${messagesPerSecond} messages/s, ${cpuUs.toFixed(1)} µs client CPU each`,
  );
  figures.push({ kind: "one way", messageBytes, messagesPerSecond, cpuUs });
  connection.close();
}

/** Runs `streams` streams with one message in flight each, and at most 16 streams per connection. */
async function pingPong(address: Address, streams: number, messageBytes: number): Promise<void> {
  const connections = Array.from({ length: Math.ceil(streams / 16) }, () => dial(address));
  const message = new Uint8Array(messageBytes).fill(7);
  const times: number[] = [];
  const start = performance.now();
  let running = streams;
  await new Promise<void>((resolve) => {
    for (let i = 0; i < streams; i++) {
      const connection = connections[i % connections.length];
      if (connection === undefined) continue;
      const stream: MessageStream = connection.duplex("Echo");
      let sentAt = performance.now();
      stream.onMessage(() => {
        const now = performance.now();
        times.push(now - sentAt);
        if (now - start > DURATION_MS) {
          stream.close();
          if (--running === 0) resolve();
          return;
        }
        sentAt = now;
        stream.write(message);
      });
      stream.write(message);
    }
  });
  const seconds = (performance.now() - start) / 1000;
  times.sort((a, b) => a - b);
  const [p50Ms = 0, p99Ms = 0] = [0.5, 0.99].map((quantile) => times[Math.floor(times.length * quantile)]);
  const messagesPerSecond = Math.round(times.length / seconds);
  console.log(
    `ping-pong ${messageBytes} B × ${streams}: ${messagesPerSecond}/s, p50 ${p50Ms.toFixed(2)} ms, p99 ${p99Ms.toFixed(2)} ms`,
  );
  figures.push({ kind: "ping-pong", messageBytes, streams, messagesPerSecond, p50Ms, p99Ms });
  for (const connection of connections) connection.close();
}

/** Makes unary calls over one connection, with `outstanding` in flight. */
async function calls(address: Address, outstanding: number, messageBytes: number): Promise<void> {
  const connection = dial(address);
  const message = new Uint8Array(messageBytes).fill(7);
  const start = performance.now();
  const cpu = process.cpuUsage();
  let count = 0;
  const one = async (): Promise<void> => {
    for (; performance.now() - start < DURATION_MS; count++)
      await connection.unary("Answer", message, { timeoutMs: DURATION_MS });
  };
  await Promise.all(Array.from({ length: outstanding }, one));
  const used = process.cpuUsage(cpu);
  const callsPerSecond = Math.round((count * 1000) / (performance.now() - start));
  const cpuUs = (used.user + used.system) / count;
  console.log(
    `calls     ${messageBytes} B × ${outstanding}: ${callsPerSecond}/s, ${cpuUs.toFixed(0)} µs client CPU each`,
  );
  figures.push({ kind: "calls", messageBytes, outstanding, callsPerSecond, cpuUs });
  connection.close();
}

async function main(): Promise<void> {
  printHeader();
  const child = fork(import.meta.filename, ["serve"]);
  const address = await new Promise<Address>((resolve) => child.once("message", (m) => resolve(m as Address)));
  for (const messageBytes of [80_000, 11_000, 1000]) await oneWay(address, messageBytes);
  for (const streams of [1, 16, 256]) await pingPong(address, streams, 1000);
  for (const outstanding of [1, 16, 256]) await calls(address, outstanding, 1000);
  child.kill();
  if (process.argv.includes("--json")) console.log(JSON.stringify(figures));
}

await (process.argv[2] === "serve" ? serve() : main());
