import { connect, type IncomingHttpHeaders } from "node:http2";
import { nullLogger, RingtideError } from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import { HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { createNet } from "../src/index.ts";

const SERVICE = "test.Errors";
/** The size of headers that clients accept in an answer. Each field counts 32 bytes more (gRPC over HTTP/2). */
const MAX_HEADER_BYTES = 8 * 1024;
const LIMITS = { maxConnections: 5, maxMessageBytes: 1024 * 1024 };

const sizeOf = (headers: IncomingHttpHeaders): number =>
  Object.entries(headers).reduce((sum, [name, value]) => sum + name.length + String(value).length + 32, 0);

/**
 * Ends a call with the error, before or after a first message. Returns what another gRPC client gets, and what ours
 * gets.
 */
async function fail(error: RingtideError, isBegun: boolean) {
  const net = createNet({ logger: nullLogger, metrics: createMetrics(), clock: systemClock });
  const handlers = {
    serverStream: {
      async *Fail() {
        if (isBegun) yield new Uint8Array(1);
        throw error;
      },
    },
  };
  const { address, close } = await net
    .listen({ host: "127.0.0.1", port: 0 }, { service: SERVICE, handlers, ...LIMITS })
    .then((listener) => ({ address: listener.address, close: () => listener.close(0) }));
  onTestFinished(close);

  const session = connect(`http://127.0.0.1:${address.port}`);
  onTestFinished(() => session.destroy());
  const call = session.request({
    ":method": "POST",
    ":path": `/${SERVICE}/Fail`,
    "content-type": "application/grpc",
    te: "trailers",
  });
  let headerBytes = 0;
  for (const event of ["response", "trailers"] as const)
    call.on(event, (headers: IncomingHttpHeaders) => {
      headerBytes += sizeOf(headers);
    });
  call.end(Buffer.alloc(5));
  call.resume();
  await new Promise((resolve) => call.on("close", resolve));

  const connection = net.connect(address, {
    service: SERVICE,
    metadata: {},
    connectTimeoutMs: HANG_LIMIT_MS,
    ...LIMITS,
  });
  onTestFinished(() => connection.close());
  const read = async () => {
    for await (const _ of connection.serverStream("Fail", new Uint8Array(0), { timeoutMs: HANG_LIMIT_MS }));
  };
  const received = await read().then(
    () => undefined,
    (thrown: unknown) => thrown,
  );
  if (!(received instanceof RingtideError)) throw new Error("the call has to fail");
  return { headerBytes, received };
}

const paths = (name: string, count: number) => Array.from({ length: count }, (_, i) => `root.${name}.d${i}`);

it.each([
  ["ASCII", "plant", false],
  ["ASCII, behind an answer", "plant", true],
  ["three bytes a character", "工厂设备温度", true],
  ["four bytes a character", "🌡️🏭", false],
])("keeps headers and trailers below 8 KiB, and marks what it truncated: %s", async (_, name, isBegun) => {
  const all = paths(name, 5000);
  const message = `no series ${all.join(", ")}: create them first`;
  const error = new RingtideError("PATH_NOT_FOUND", message, { details: { paths: all, first: all[0] } });
  const { headerBytes, received } = await fail(error, isBegun);
  expect(headerBytes).toBeLessThan(MAX_HEADER_BYTES);
  expect(received.code).toBe("PATH_NOT_FOUND");
  expect(received.message).toMatch(/^no series root\..* \(\d+ characters omitted\) .*: create them first$/u);
  expect(received.message).not.toContain("\uFFFD");
  const [start = "", end = ""] = received.message.split(/ \.\.\. \(\d+ characters omitted\) \.\.\. /);
  expect(message.startsWith(start) && message.endsWith(end)).toBe(true);
  const { cut, paths: some, first } = received.details as { cut: boolean; paths: string[]; first: string };
  expect(cut).toBe(true);
  expect(some.length).toBeGreaterThan(5);
  expect(all.slice(0, some.length)).toEqual(some);
  expect(first).toBe(all[0]);
});

it("leaves errors unchanged that fit", async () => {
  const message = " 100 % größer:\n\tроот 🌡️ ";
  const error = new RingtideError("NOT_LEADER", message, { details: { leader: 3, name: "größer" } });
  const { received } = await fail(error, false);
  expect(received).toMatchObject({ code: "NOT_LEADER", message, details: { leader: 3, name: "größer" } });
});
