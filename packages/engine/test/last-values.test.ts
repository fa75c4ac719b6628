import { DataType } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { block } from "./support/blocks.ts";
import { DEVICE, insert, useHosts } from "./support/fixtures.ts";
import type { Host } from "./support/host.ts";

const start = useHosts();

function write(host: Host, time: number, value: number): void {
  insert(host, block(DEVICE, [BigInt(time)], ["s", DataType.DOUBLE, [value]]));
}

function remove(host: Host, from: number, to: number): void {
  host.apply({ kind: "deleteData", patterns: [`${DEVICE}.s`], from: BigInt(from), to: BigInt(to) });
}

/** Asks twice: the second answer comes from the cache. */
async function expectLast(host: Host, time: number, value: number): Promise<void> {
  for (let i = 0; i < 2; i++)
    expect(await host.engine.lastOfDevice(DEVICE, ["s"])).toEqual([{ time: BigInt(time), value }]);
}

it("the last value is right immediately after any change", async () => {
  const host = await start();
  write(host, 10, 1);
  await expectLast(host, 10, 1);
  await host.flushMemtable();
  await expectLast(host, 10, 1);
  write(host, 5, 2); // late
  await expectLast(host, 10, 1);
  write(host, 10, 3); // another version
  await expectLast(host, 10, 3);
  write(host, 20, 4);
  await expectLast(host, 20, 4);
  await host.flushMemtable();
  await expectLast(host, 20, 4);
  remove(host, 20, 20);
  await expectLast(host, 10, 3);
  write(host, 15, 5);
  await expectLast(host, 15, 5);
  await host.flushMemtable();
  remove(host, 12, 100);
  await expectLast(host, 10, 3);
  await host.compact(host.engine.files().map(({ index }) => index));
  await expectLast(host, 10, 3);
  remove(host, 6, 100);
  await expectLast(host, 5, 2);
  remove(host, 0, 100);
  expect(await host.engine.lastOfDevice(DEVICE, ["s"])).toEqual([undefined]);
  write(host, 1, 6);
  await expectLast(host, 1, 6);
});
