import { expect, it } from "vitest";
import { BatchWriter } from "../src/rows/batch-writer.ts";
import { publish, TestNode } from "./mqtt/support.ts";
import { parsed } from "./parsed.ts";

it("a batch with a refused value waits for commit_delay_ms only once", async () => {
  const node = await TestNode.start(1, { commit_delay_ms: "2000" });
  const serving = node.host.serving();
  const principal = await node.run(
    serving.sessions.logIn({ user: "root", password: "root", from: "", endpoint: "http" }),
  );
  const writer = new BatchWriter(node.host, "line");
  const write = (lines: string) =>
    node.run(writer.write({ principal, node: serving }, parsed(new TextEncoder().encode(lines)).batch));
  await write("a v=1.5 1\nb v=1.5 1");
  const startMs = node.cluster.world.nowMs;
  const { points, refusals } = await write('a v="x" 2\nb v=1.5 2');
  expect([points, refusals.map(({ code }) => code)]).toEqual([1, ["TYPE_MISMATCH"]]);
  expect(node.cluster.world.nowMs - startMs).toBeLessThan(2200);
});

it("MQTT messages wait for commit_delay_ms once", async () => {
  const node = await TestNode.start(1, { commit_delay_ms: "2000" });
  const client = await node.connect();
  await client.ask(publish("a/b", "1"));
  const startMs = node.nowMs;
  for (const value of ["2", "3", "4"]) await client.ask(publish("a/b", value));
  expect(node.nowMs - startMs).toBeGreaterThan(3 * 1900);
  expect(node.nowMs - startMs).toBeLessThan(3 * 2200);
  expect(node.counts.get("written")).toBe(4);
});
