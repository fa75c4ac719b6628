import { expect, it } from "vitest";
import { DEVICE, rows, useHosts } from "./support/fixtures.ts";

const start = useHosts();

it.each([
  ["packs", 10],
  ["merged blocks", 200],
  ["blocks that are large already", 1000],
])("a compaction compresses the texts of %s", async (_, count) => {
  const host = await start({ blockRows: 1000 });
  const devices = [DEVICE, `${DEVICE}2`];
  const line = (time: number, device = DEVICE) => `${device}: pressure ${time} mbar is above the limit; `.repeat(3);
  const timesFrom = (from: number) => Array.from({ length: count }, (_, i) => from + i);
  for (const from of [0, count]) {
    const written = devices.flatMap((device) =>
      timesFrom(from).map((time) => {
        const values = [{ kind: "text", value: line(time, device) }] as const;
        return { device, time: BigInt(time), measurements: ["s"], values };
      }),
    );
    host.apply({ kind: "insertRows", rows: written });
    await host.flushMemtable();
  }
  const bytes = () => host.engine.files().reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  const textBytes = 2 * devices.length * count * line(0).length;
  expect(bytes()).toBeGreaterThan(textBytes);
  await host.compact(host.engine.files().map(({ index }) => index));
  expect(bytes()).toBeLessThan(0.3 * textBytes);
  expect(await rows(host)).toEqual([...timesFrom(0), ...timesFrom(count)].map((time) => [BigInt(time), line(time)]));
});
