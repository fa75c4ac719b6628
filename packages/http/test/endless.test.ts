import { once } from "node:events";
import { expect, it } from "vitest";
import { END_STREAMS_MS } from "../src/limits.ts";
import { headOf, route, serve, Wire } from "./support.ts";

/** Opens a stream that does not end when it is told to, like one that waits for a stalled reader. */
async function openStream() {
  const reasons: string[] = [];
  async function* body(signal: AbortSignal): AsyncGenerator<string> {
    yield "first";
    await once(signal, "abort");
  }
  const stream = {
    ...route("/stream", ({ signal }) => ({ status: 200, body: body(signal) })),
    endStreams: ({ code }: { readonly code: string }) => void reasons.push(code),
  };
  const served = await serve({ routes: [stream] });
  const wire = new Wire(served.port, headOf("GET /stream"));
  await wire.gets("first");
  return { ...served, wire, reasons };
}

it("an endless response does not use the grace period of a shutdown", async () => {
  const { server, time, wire, reasons } = await openStream();
  const drained = server.drain(60_000);
  expect(reasons).toEqual(["SHUTTING_DOWN"]);
  time.fire(END_STREAMS_MS);
  await Promise.all([drained, wire.closed]);
});

it("a quiet endless response ends as soon as its client closes", async () => {
  const { wire } = await openStream();
  wire.socket.end();
  expect(await wire.closed).toBe("");
});
