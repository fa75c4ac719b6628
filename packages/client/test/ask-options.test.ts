import { type Caller, nullLogger } from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import { CLIENT_SERVICE, encodeMessage, JsonResponse } from "@ringtide/proto";
import { createNet } from "@ringtide/rpc";
import { expect, it, onTestFinished } from "vitest";
import { fetchRing, fetchStatus, operate } from "../src/index.ts";

it("sends credentials in any alphabet, and none without a user", async () => {
  const net = createNet({ logger: nullLogger, metrics: createMetrics(), clock: systemClock });
  const callers: Caller["metadata"][] = [];
  const answer = (_: Uint8Array, { metadata }: Caller) => {
    callers.push(metadata);
    return Promise.resolve(encodeMessage(JsonResponse, { json: "{}" }));
  };
  const listener = await net.listen(
    { host: "127.0.0.1", port: 0 },
    {
      service: CLIENT_SERVICE,
      handlers: { unary: { NodeStatus: answer, Ring: answer, Operate: answer } },
      maxConnections: 10,
      maxMessageBytes: 1e6,
    },
  );
  onTestFinished(() => listener.close(0));
  const { address } = listener;

  const access = { user: "ünal 1", password: "p%:\n密\ud800" };
  await fetchStatus(address, access);
  await fetchRing(address, { ...access, net });
  // The first of its two calls checks the release.
  await operate(address, { do: "groups" }, access);
  const named = { "ringtide-user": "%C3%BCnal%201", "ringtide-password": "p%25%3A%0A%E5%AF%86%EF%BF%BD" };
  expect(callers.splice(0)).toEqual([named, named, named, named].map((each) => expect.objectContaining(each)));

  await fetchStatus(address);
  await fetchStatus(address, { password: "alone" });
  expect(callers.flatMap(Object.keys).filter((key) => /user|password/.test(key))).toEqual([]);
});
