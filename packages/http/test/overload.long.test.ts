import { deferred, RingtideError } from "@ringtide/common";
import { letTimePass } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { MIN_TIMEOUT_MS, UNREAD_CLOSE_MS } from "../src/limits.ts";
import { textResponse } from "../src/response.ts";
import type { HttpRequest } from "../src/route.ts";
import { ask, headOf, route, serve, until, Wire } from "./support.ts";

/** Sends a write that the server does not answer. */
async function startWaitingWrite() {
  const arrived = deferred<HttpRequest>();
  const ended = deferred<void>();
  const write = route("/write", async (request) => {
    await request.text(100);
    arrived.resolve(request);
    await ended.promise;
    return textResponse(200, "written");
  });
  const { port, time } = await serve({ routes: [{ ...write, hasDeadline: true } as typeof write] });
  onTestFinished(() => ended.resolve());
  const wire = new Wire(port, `${headOf("POST /write", { "content-length": 1 })}x`);
  const untilAborted = (signal: AbortSignal): Promise<void> =>
    until("the write is abandoned", () => {
      time.fire(1000);
      return signal.aborted;
    });
  return { port, wire, untilAborted, request: await arrived.promise };
}

it("notices a sender that times out", async () => {
  const { wire, request, untilAborted } = await startWaitingWrite();
  const signal = request.abandoned(false);
  await letTimePass(MIN_TIMEOUT_MS + 50);
  expect(signal.aborted).toBe(false);
  wire.socket.destroy();
  await untilAborted(signal);
});

it.each([false, true])("gives up a sender that never waited only under overload (%s)", async (isOverloaded) => {
  const { port, wire, request, untilAborted } = await startWaitingWrite();
  wire.socket.destroy();
  await ask(port, "GET /who");
  const signal = request.abandoned(isOverloaded);
  await (isOverloaded ? untilAborted(signal) : ask(port, "GET /who"));
  expect(signal.aborted).toBe(isOverloaded);
});

it("passes on the delay of a rejection, and leaves bodies unread beyond its allowance", async () => {
  const write = route("/write", () => {
    throw new RingtideError("OVERLOADED", "busy", { details: { isShed: true, retryAfterMs: 2900 } });
  });
  const { port, time } = await serve({ routes: [write] });
  const wires = Array.from({ length: 50 }, () => new Wire(port, headOf("POST /write", { "content-length": 5e6 })));
  for (const wire of wires) expect(await wire.gets("busy")).toMatch(/^HTTP\/1.1 503 .*retry-after: 3\r\n/s);
  await until("a connection waits to be closed", () => time.delaysMs.includes(UNREAD_CLOSE_MS));
  time.fire(UNREAD_CLOSE_MS);
  await Promise.any(wires.map(({ closed }) => closed));
});
