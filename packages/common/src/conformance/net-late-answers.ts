import { expect, it } from "vitest";
import { hasCode } from "../errors.ts";
import { type Clock, type MessageStream, type ServedStream, sleep } from "../ports/index.ts";
import { deferred } from "../time.ts";
import { bytesOf, collect, MAX_MESSAGE_BYTES, type NetFixture, serve, TIMEOUT, textOf } from "./net-support.ts";
import { DAY_MS, eventuallyOn, expectCode, pattern } from "./support.ts";

/** Longer than a stream may live after its caller's end, if its handler does not ask for more time. */
const LATE_MS = 300;
const GRACE_MS = DAY_MS;

function answerLate(clock: Clock): (stream: ServedStream) => void {
  return answerAfter(() => sleep(clock, LATE_MS));
}

/** A handler that answers each message when `wait` resolves. The stream waits for its answers. */
function answerAfter(wait: (text: string) => Promise<void>): (stream: ServedStream) => void {
  return (stream) => {
    let running = 0;
    const idle: (() => void)[] = [];
    stream.beforeEnd(
      () =>
        new Promise((resolve) => {
          if (running === 0) resolve();
          else idle.push(resolve);
        }),
    );
    stream.onMessage((message) => {
      running++;
      void wait(textOf(message)).then(() => {
        stream.write(message);
        if (--running === 0) for (const resolve of idle) resolve();
      });
    });
  };
}

/** Records what the caller of a stream receives. */
function follow(stream: MessageStream) {
  const heard = { messages: [] as string[], isClosed: false, error: undefined as Error | undefined };
  stream.onMessage((message) => heard.messages.push(textOf(message)));
  stream.onClose((error) => {
    heard.isClosed = true;
    heard.error = error;
  });
  return heard;
}

export function lateAnswers(given: () => NetFixture): void {
  it("delivers all answers to a caller that has ended its side", async () => {
    const { clock } = given();
    const { connection } = await serve(given(), { duplex: { Late: answerLate(clock) } });
    const stream = connection.duplex("Late");
    const heard = follow(stream);
    for (const text of ["a", "b", "c"]) stream.write(bytesOf(text));
    stream.close();
    await eventuallyOn(clock, "the stream ends", () => heard.isClosed);
    heard.messages.sort(); // timers that are set together may end in any order
    expect(heard).toEqual({ messages: ["a", "b", "c"], isClosed: true, error: undefined });
  });
}

export function gracefulStops(given: () => NetFixture): void {
  it("lets a server stream run to its end, as fast as its caller reads", async () => {
    const { clock } = given();
    const count = 40;
    const { listener, connection } = await serve(given(), {
      serverStream: {
        async *Count() {
          for (let i = 0; i < count; i++) yield pattern(MAX_MESSAGE_BYTES / 2);
        },
      },
    });
    let closed: Promise<void> | undefined;
    let received = 0;
    for await (const _ of connection.serverStream("Count", bytesOf(""), TIMEOUT)) {
      closed ??= listener.close(GRACE_MS);
      received++;
      await sleep(clock, 5);
    }
    expect(received).toBe(count);
    await closed;
  });

  it("waits for the pending answers of a duplex stream, and accepts no more messages", async () => {
    const { clock } = given();
    const [received, answered] = [deferred<void>(), deferred<void>()];
    const Late = answerAfter(async (text) => {
      if (text !== "second") return;
      received.resolve();
      await answered.promise;
    });
    const { listener, connection } = await serve(given(), { duplex: { Late } });
    const stream = connection.duplex("Late");
    const heard = follow(stream);
    stream.write(bytesOf("first"));
    await eventuallyOn(clock, "the first answer", () => heard.messages.length === 1);
    stream.write(bytesOf("second"));
    await received.promise;
    const closed = listener.close(GRACE_MS);
    await sleep(clock, LATE_MS / 3);
    stream.write(bytesOf("too late"));
    await sleep(clock, LATE_MS / 3);
    answered.resolve();
    await eventuallyOn(clock, "the stream ends", () => heard.isClosed);
    expect(heard.messages).toEqual(["first", "second"]);
    expect(hasCode(heard.error, "SHUTTING_DOWN")).toBe(true);
    await closed;
  });

  it("does not wait for idle streams", async () => {
    const { clock } = given();
    const { listener, connection } = await serve(given(), {
      duplex: { Late: answerLate(clock), Listen: (stream) => stream.onMessage(() => undefined) },
    });
    const streams = [connection.duplex("Late"), connection.duplex("Listen")];
    const heard = streams.map(follow);
    streams[0]?.write(bytesOf("first"));
    streams[1]?.write(bytesOf("hello"));
    await eventuallyOn(clock, "the first answer", () => heard[0]?.messages.length === 1);
    const startMs = clock.monotonicMs();
    await listener.close(GRACE_MS);
    expect(clock.monotonicMs() - startMs).toBeLessThan(GRACE_MS / 2);
    await eventuallyOn(clock, "both streams end", () => heard.every(({ isClosed }) => isClosed));
  });

  it("ends calls that never finish", async () => {
    const { clock } = given();
    const begun = deferred<void>();
    const { listener, connection } = await serve(given(), {
      serverStream: {
        async *Endless(_request, _caller, signal) {
          begun.resolve();
          for (;;) {
            yield bytesOf("x");
            await sleep(clock, 5, signal);
          }
        },
      },
    });
    const call = collect(connection.serverStream("Endless", bytesOf(""), TIMEOUT));
    const failure = expectCode(call, "NET_CLOSED", "NET_UNREACHABLE");
    await begun.promise;
    await listener.close(200);
    await failure;
  });
}
