import { type Clock, encodedMessage } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import { FragmentMemory, runFragment } from "@ringtide/query";
import { DataType } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { decodeFragment, encodeFragment } from "../src/wire/fragment.ts";
import { NaiveReader } from "./support/naive-reader.ts";
import { TestCluster } from "./support/test-cluster.ts";

const points = Array.from({ length: 40_000 }, (_, i) => ({ time: BigInt(i), value: Math.sin(i) }));
const series = [{ device: "root.g.d", measurement: "s", type: DataType.DOUBLE, points }];

/** The fragment that a replica gets for a query. */
async function fragmentOf(sql: string): Promise<Uint8Array> {
  const cluster = TestCluster.naive(series, ["root.g"], 1000);
  const run = cluster.run.bind(cluster);
  let sent = new Uint8Array(0);
  cluster.run = (group, fragment, options) => {
    sent = encodedMessage(fragment).slice();
    return run(group, fragment, options);
  };
  await cluster.rows(sql);
  return sent;
}

it("when results fill a replica's memory, those that were idle for a minute are evicted, the oldest first", async () => {
  const windows = await fragmentOf("select sum(s) from root.g.d where s < 2 group by ([0, 40000), 1ms)");
  const count = await fragmentOf("select count(s) from root.g.d");
  let nowMs = 0;
  const clock: Clock = { ...systemClock, monotonicMs: () => nowMs, shouldYield: () => false };
  const memory = new FragmentMemory(700_000);
  const reader = new NaiveReader(16, series, 1000);
  const begin = async (fragment: Uint8Array) => {
    const messages = runFragment(fragment, reader, new AbortController().signal, { clock, memory });
    // The first message has the series, the second the first windows.
    for (let i = 0; i < 2; i++) await messages.next();
    return messages;
  };
  const first = await begin(windows);
  nowMs = 10_000;
  const second = await begin(windows);
  expect(memory.usedBytes).toBeGreaterThan(memory.maxBytes);
  nowMs = 59_999;
  await expect(begin(count)).rejects.toMatchObject({ code: "OVERLOADED" });
  nowMs = 60_000;
  await (await begin(count)).return(undefined);
  await expect(first.next()).rejects.toMatchObject({ code: "QUERY_TIMEOUT", details: { unreadMs: 60_000 } });
  let messages = 0;
  for await (const message of second) messages += Math.sign(message.length);
  expect(messages).toBeGreaterThan(1);
  expect(memory.usedBytes).toBe(0);
});

it("results that fill a replica's memory get only their own user refused", async () => {
  const windows = await fragmentOf("select sum(s) from root.g.d where s < 2 group by ([0, 40000), 1ms)");
  const count = await fragmentOf("select count(s) from root.g.d");
  const host = { clock: systemClock, memory: new FragmentMemory(700_000) };
  const reader = new NaiveReader(16, series, 1000);
  const begin = async (fragment: Uint8Array, user: string) => {
    const named = encodeFragment({ ...decodeFragment(fragment), user });
    const messages = runFragment(named, reader, new AbortController().signal, host);
    for (let i = 0; i < 2; i++) await messages.next();
    return messages;
  };
  const unread = [await begin(windows, "ann"), await begin(windows, "ann")];
  await expect(begin(count, "ann")).rejects.toMatchObject({ code: "OVERLOADED" });
  for (const messages of [await begin(count, "bob"), ...unread]) await messages.return(undefined);
  expect(host.memory.usedBytes).toBe(0);
});
