import { DataType } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { lastOfDevice } from "../../../test/support/device-reads.ts";
import { lastOf } from "./scan-results.ts";
import { block } from "./support/blocks.ts";
import { ALWAYS, DEVICE, insert, rowsFrom, useHosts } from "./support/fixtures.ts";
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
    expect(await lastOfDevice(host.engine, DEVICE, ["s"])).toEqual([{ time: BigInt(time), value }]);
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
  expect(await lastOfDevice(host.engine, DEVICE, ["s"])).toEqual([undefined]);
  write(host, 1, 6);
  await expectLast(host, 1, 6);
});

it("the cached last points of a pack obey later deletions and TTLs", async () => {
  const host = await start();
  const devices = [DEVICE, "root.sg.other"];
  insert(host, ...devices.map((device, at) => rowsFrom(at, 3, device)));
  await host.flushMemtable();
  const series = [{ measurement: "s", type: DataType.DOUBLE }];
  const request = { devices, seriesOf: () => series, range: ALWAYS, signal: new AbortController().signal };
  const lastTimes = async (floor?: bigint) =>
    (await lastOf(host.engine, { ...request, floors: floor === undefined ? [] : [{ path: "root", from: floor }] })).map(
      ([point]) => point?.time,
    );
  expect(await lastTimes()).toEqual([2n, 3n]);
  expect(await lastTimes(3n)).toEqual([undefined, 3n]);
  remove(host, 2, 2);
  expect(await lastTimes()).toEqual([1n, 3n]);
  expect(await lastTimes(2n)).toEqual([undefined, 3n]);
});

it("the cached last points of a pack expire before a later point of another series", async () => {
  const host = await start();
  const devices = [DEVICE, "root.sg.other"];
  const series = ["early", "late"].map((measurement) => ({ measurement, type: DataType.DOUBLE }));
  for (const device of devices)
    insert(
      host,
      block(device, [1n, 5n], ["early", DataType.DOUBLE, [1, undefined]], ["late", DataType.DOUBLE, [2, 3]]),
    );
  await host.flushMemtable();
  const request = { devices, seriesOf: () => series, range: ALWAYS, signal: new AbortController().signal };
  const [lasts = []] = await lastOf(host.engine, { ...request, floors: [{ path: "root", from: 2n }] });
  expect(Array.from(lasts)).toEqual([undefined, { time: 5n, value: 3 }]);
});
