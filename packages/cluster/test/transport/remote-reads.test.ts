import { RingtideError } from "@ringtide/common";
import { encodeMessage, ReadsRequest } from "@ringtide/proto";
import { eventually, HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { RemoteReads } from "../../src/transport/remote-reads.ts";
import { MAX_READS_PER_STREAM, READ_WINDOW_BYTES, serveReads } from "../../src/transport/serve-reads.ts";
import { netOnLoopback } from "../support/net.ts";

const MESSAGE_BYTES = 64 * 1024;
const WINDOW_MESSAGES = READ_WINDOW_BYTES / MESSAGE_BYTES;
const Ending = { normal: 0, error: 1, held: 2 } as const;

/** A peer on the real network. A request has the read's name, the number of its messages, and how it ends. */
async function startPeer() {
  const calls: string[] = [];
  const produced = new Map<number, number>();
  const running = new Set<number>();
  const held = Promise.withResolvers<void>();
  async function* run([name = 0, messages = 0, ending]: Uint8Array, signal: AbortSignal) {
    running.add(name);
    const aborted = new Promise((resolve) => signal.addEventListener("abort", resolve));
    try {
      for (let position = 0; position < messages; position++) {
        produced.set(name, position + 1);
        yield new Uint8Array(MESSAGE_BYTES).fill(position);
      }
      if (ending === Ending.error) throw new RingtideError("NOT_LEADER", "not here", { details: { leader: 3 } });
      if (ending === Ending.held) await Promise.race([aborted, held.promise]);
    } finally {
      running.delete(name);
    }
  }
  const net = netOnLoopback();
  const listener = await net.listen({
    serverStream: {
      Read: (request, _, signal) => {
        calls.push("Read");
        return run(request, signal);
      },
    },
    duplex: {
      Reads: (stream) => {
        calls.push("Reads");
        serveReads(stream, run);
      },
    },
  });
  const connection = net.connect(listener);
  const reads = new RemoteReads(connection);
  onTestFinished(async () => {
    reads.close();
    connection.close();
    await listener.close(0);
  });
  const read = (name: number, messages: number, ending: number = Ending.normal, { signal } = new AbortController()) =>
    reads.read(Uint8Array.of(name, messages, ending), signal);
  return { calls, produced, running, held, listener, connection, read };
}

const positionsOf = (messages: AsyncIterable<Uint8Array>) => Array.fromAsync(messages, (message) => message[0]);
const upTo = (length: number) => Array.from({ length }, (_, position) => position);

it("reads that start together share a request, and fail separately", async () => {
  const { calls, read } = await startPeer();
  for (let round = 0; round < 2; round++)
    expect(await Promise.allSettled([read(1, 2), read(2, 1, Ending.error), read(3, 0)].map(positionsOf))).toMatchObject(
      [{ value: [0, 1] }, { reason: { code: "NOT_LEADER", details: { leader: 3 } } }, { value: [] }],
    );
  expect(await positionsOf(read(4, 1))).toEqual([0]);
  expect(calls).toEqual(["Reads", "Read"]);
});

it("more reads than a stream may carry are divided", async () => {
  const { calls, read } = await startPeer();
  await Promise.all(upTo(MAX_READS_PER_STREAM + 2).map(() => positionsOf(read(1, 0))));
  expect(calls).toEqual(["Reads", "Reads"]);
});

it("reads that are not consumed stop at their window, and block no other", async () => {
  const { produced, read } = await startPeer();
  const length = 3 * WINDOW_MESSAGES;
  const unread = upTo(4).map((name) => read(name, length));
  const [whole] = await Promise.all([positionsOf(read(9, length)), ...unread.map((messages) => messages.next())]);
  expect(whole).toEqual(upTo(length));
  for (const [name, messages] of unread.entries()) {
    expect(produced.get(name)).toBeLessThanOrEqual(WINDOW_MESSAGES);
    expect(await positionsOf(messages)).toEqual(upTo(length).slice(1));
  }
});

it("a canceled read ends on the peer, and the others continue", async () => {
  const { running, read } = await startPeer();
  const query = new AbortController();
  const [left, aborted, kept] = [read(1, 100), read(2, 1, Ending.held, query), read(3, 100)];
  await Promise.all([left.next(), aborted.next(), kept.next()]);
  await left.return?.();
  const waiting = aborted.next();
  query.abort(new RingtideError("QUERY_CANCELLED", "canceled"));
  await expect(waiting).rejects.toMatchObject({ code: "QUERY_CANCELLED" });
  await eventually("only the third read runs", () => [...running].join() === "3");
  expect(await positionsOf(kept)).toHaveLength(99);
});

it("a stopping peer finishes short reads, and fails long ones so that they can resume", async () => {
  const { held, listener, read } = await startPeer();
  const [short, long] = [read(1, 2, Ending.held), read(2, 100)];
  await Promise.all([short.next(), long.next()]);
  const closed = listener.close(HANG_LIMIT_MS);
  await expect(positionsOf(long)).rejects.toMatchObject({ code: "NET_CLOSED" });
  held.resolve();
  await closed;
  expect(await positionsOf(short)).toEqual([1]);
});

it("a lost connection ends the reads on both sides", async () => {
  const { running, listener, read } = await startPeer();
  const reads = [read(1, 1, Ending.held), read(2, 1, Ending.held)];
  await Promise.all(reads.map((messages) => messages.next()));
  await listener.close(0);
  for (const messages of reads) await expect(messages.next()).rejects.toMatchObject({ spec: { retryable: true } });
  await eventually("no read runs", () => running.size === 0);
});

it.each([
  ["an id twice", 1, 1],
  ["too many reads", 2, MAX_READS_PER_STREAM],
])("a stream with %s is closed", async (_, id, count) => {
  const { running, connection } = await startPeer();
  const request = Uint8Array.of(1, 0, Ending.held);
  const stream = connection.duplex("Reads");
  stream.onMessage(() => undefined);
  stream.write(encodeMessage(ReadsRequest, { id: 1, reads: [request] }));
  stream.write(encodeMessage(ReadsRequest, { id, reads: upTo(count).map(() => request) }));
  expect(await new Promise((resolve) => stream.onClose(resolve))).toMatchObject({ code: "FRAME_MALFORMED" });
  await eventually("no read runs", () => running.size === 0);
});
