import { type Listener, type MessageStream, RingtideError } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import { encodeMessage, ForwardRequest } from "@ringtide/proto";
import { HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { afterEach, expect, it } from "vitest";
import { RequestKind } from "../../src/base/request.ts";
import { Forwarder, serveForward } from "../../src/transport/forwarder.ts";
import { netOnLoopback } from "../support/net.ts";

let listener: Listener | undefined;
const closes: (() => void)[] = [];
afterEach(async () => {
  for (const close of closes.splice(0)) close();
  await listener?.close(0);
});

it("refuses writes when too many bytes wait for a leader that does not read", async () => {
  const net = netOnLoopback();
  listener = await net.listen({ duplex: { Forward: (stream) => stream.pause(true) } });
  const connection = net.connect(listener);
  const forwarder = new Forwarder(() => connection.duplex("Forward"), systemClock);
  closes.push(() => {
    forwarder.close();
    connection.close();
  });
  const payload = new Uint8Array(90_000);
  const proposal = { group: 16, kind: RequestKind.WRITE, session: 0, sequence: 0, payload };
  const codes: string[] = [];
  for (let i = 0; i < 1000; i++) forwarder.send(proposal, HANG_LIMIT_MS).catch(({ code }) => codes.push(code));
  await expect.poll(() => codes.length).toBeGreaterThan(0);
  expect(new Set(codes)).toEqual(new Set(["OVERLOADED"]));
  expect(1000 - codes.length).toBeLessThan(800);
});

it("reports an unknown outcome for a sent write when it closes", async () => {
  const net = netOnLoopback();
  const arrived = Promise.withResolvers<Uint8Array>();
  listener = await net.listen({ duplex: { Forward: (stream) => stream.onMessage(arrived.resolve) } });
  const connection = net.connect(listener);
  closes.push(() => connection.close());
  const forwarder = new Forwarder(() => connection.duplex("Forward"), systemClock);
  const request = { group: 16, kind: RequestKind.WRITE, session: 0, sequence: 0, payload: Uint8Array.of(1) };
  const write = forwarder.send(request, HANG_LIMIT_MS);
  await arrived.promise;
  forwarder.close();
  await expect(write).rejects.toMatchObject({ code: "NET_CLOSED", spec: { outcomeKnown: false } });
});

it.each(["has failed", "is open"])("a stopping node sends the queued responses of a stream that %s", async (state) => {
  // The responses exceed the caller's flow-control window.
  const count = 100;
  const report = "x".repeat(90_000);
  const net = netOnLoopback();
  let served: MessageStream | undefined;
  let applied = 0;
  listener = await net.listen({
    duplex: {
      Raft: (stream) => stream.onMessage(() => undefined),
      Forward: (stream) => {
        served = stream;
        serveForward(stream, async () => ({ index: ++applied, affected: 1, report }));
      },
    },
  });
  const connection = net.connect(listener);
  closes.push(() => connection.close());
  connection.duplex("Raft").onMessage(() => undefined);
  const stream = connection.duplex("Forward");
  let received = 0;
  stream.onMessage(() => received++);
  const ended = new Promise((resolve) => stream.onClose(resolve));
  stream.pause(true);
  for (let id = 1; id <= count; id++) stream.write(encodeMessage(ForwardRequest, { id, kind: RequestKind.WRITE }));
  await expect.poll(() => applied).toBe(count);
  if (state === "has failed") served?.close(new RingtideError("NET_CLOSED", "the stream has failed"));
  const stopped = listener.close(HANG_LIMIT_MS);
  stream.pause(false);
  await Promise.all([ended, stopped]);
  expect(received).toBe(count);
});
