import { expect, it } from "vitest";
import { publish, TestNode } from "./support.ts";

const LOW_WATER_BYTES = 4 * 1024 * 1024;

const message = (device: string, timestamp: number) =>
  publish("any", JSON.stringify({ device, timestamp, measurements: ["v"], values: [1.5] }));

it("messages for a tenant without disk space stay unacknowledged, and do not hold up others in their batch", async () => {
  const marks = { disk_low_water_bytes: String(LOW_WATER_BYTES), disk_reserve_bytes: "1024" };
  const node = await TestNode.start(3, { ...marks, commit_delay_ms: "100" });
  for (let time = 0; time < 40; time++)
    await node.sql(`INSERT INTO root.big.texts(time, text) VALUES (${time}, '${"x".repeat(20_000)}')`);
  await node.sql("CREATE TIMESERIES root.small.d0.v DOUBLE");
  const disks = node.cluster.nodes.map(({ machine }) => machine.disk);
  for (const disk of disks) disk.totalBytes = disk.usedBytes + LOW_WATER_BYTES + 200_000;
  await node.cluster.run(3000);

  const big = await node.connect({ clientId: "big" });
  const small = await node.connect({ clientId: "small" });
  const startMs = node.nowMs;
  // The small tenant's devices are in all groups, of which only one rejects its part.
  const names = Array.from({ length: 20 }, (_, i) => `d${i}`);
  big.send(message("root.big.d", 1));
  small.send(...names.map((name, i) => ({ ...message(`root.small.${name}`, 1), messageId: i + 1 })));
  expect(await small.take(names.length)).toMatchObject(names.map(() => ({ cmd: "puback" })));
  expect(node.nowMs - startMs).toBeLessThan(1000);
  expect([await big.take(1), big.isEnded, small.isEnded]).toEqual([[], true, false]);
  expect(node.examples.get("DISK_FULL")).toContain("root.big holds");
  expect(await node.values("root.small")).toEqual(Object.fromEntries(names.map((name) => [`${name}.v`, [1.5]])));
  expect(node.cluster.node(0).node?.cluster.metaState.table.groups.length).toBeGreaterThan(1);

  for (const disk of disks) disk.totalBytes += 2 * LOW_WATER_BYTES;
  await node.cluster.run(3000);
  expect(await (await node.connect()).ask(message("root.big.d", 1))).toMatchObject({ cmd: "puback" });
});

it("one batch stores the new series of a small tenant, and rejects those of a full one", async () => {
  const node = await TestNode.start(1, { max_series: "30", commit_delay_ms: "100" });
  for (let i = 0; i < 30; i++) await node.sql(`CREATE TIMESERIES root.big.d${i}.v DOUBLE`);
  const client = await node.connect({ protocolVersion: 5 });
  client.send(message("root.big.new", 1), { ...message("root.small.d", 1), messageId: 2 });
  expect(await client.take(2)).toMatchObject([{ reasonCode: 0x99 }, { reasonCode: 0 }]);
});
