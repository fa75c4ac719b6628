import { DataType, MAX_TIME, MIN_TIME, openBlock, type TypeChange } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { encodeCommand, partsWithin } from "../src/index.ts";
import { ANY_STATISTICS, lastOf, scanned } from "./scan-results.ts";
import { block, range } from "./support/blocks.ts";
import { useHosts } from "./support/fixtures.ts";
import type { Host } from "./support/host.ts";

const start = useHosts();
const { INT32, INT64, FLOAT, DOUBLE } = DataType;
const LIMIT = 2n ** 53n;
const DEVICES = ["root.a.d1", "root.a.d2"];

function write(
  host: Host,
  from: number,
  rows: number,
  value: bigint | number,
  type: DataType = typeof value === "bigint" ? INT64 : DOUBLE,
) {
  const times = range(from, rows).map(BigInt);
  const blocks = DEVICES.map((device) => block(device, times, ["w", type, times.map(() => value)]));
  return host.apply({ kind: "insertBlocks", blocks });
}

function widen(host: Host, examinedIndex = host.engine.appliedIndex, change: TypeChange = "integerToDouble") {
  const series = DEVICES.flatMap((device) => host.engine.schema.ofDevice(device));
  return host.append(encodeCommand(undefined, { kind: "widenSeries", change, series, examinedIndex }));
}

function requestOf(type: DataType, devices = DEVICES) {
  const series = [{ measurement: "w", type }];
  return {
    devices: [...devices],
    seriesOf: () => series,
    range: { from: MIN_TIME, to: MAX_TIME },
    signal: new AbortController().signal,
  };
}

it.each([1, 40])("reads return doubles from files, a running flush and memory (%i rows at a time)", async (rows) => {
  const host = await start({ blockRows: 64 });
  write(host, 300, rows, -LIMIT);
  await host.flushMemtable();
  await lastOf(host.engine, requestOf(INT64));
  write(host, 0, rows, LIMIT);
  host.append("close");
  write(host, 100, rows, -1n);
  expect(widen(host)).toEqual({ ok: true, affected: 2 });
  write(host, 200, rows, 0.5);
  const expected = [2 ** 53, -1, 0.5, -(2 ** 53)].flatMap((value) => Array(rows).fill(value));
  const compare = async () => {
    for (const request of [requestOf(DOUBLE), requestOf(DOUBLE, DEVICES.slice(1))]) {
      for (const found of await scanned(host.engine, request))
        expect(found.rows.map(([, value]) => value)).toEqual(expected);
      for (const { stored, computed } of await scanned(host.engine, { ...request, statistics: ANY_STATISTICS }))
        expect([...stored, ...computed].map(({ statistics }) => statistics.min)).toContain(-(2 ** 53));
      for (const [last] of await lastOf(host.engine, request)) expect(last?.value).toBe(-(2 ** 53));
    }
  };
  await compare();
  await host.flushMemtable();
  await host.compact(host.engine.files().map(({ index }) => index));
  await host.restart();
  await compare();
  await expect(scanned(host.engine, requestOf(INT64))).rejects.toMatchObject({ code: "TYPE_CHANGED" });
});

it.each([1, 40])("a large integer that races with a widening is never rounded (%i rows at a time)", async (rows) => {
  const host = await start();
  write(host, 0, rows, 1n);
  const examinedIndex = host.engine.appliedIndex;
  write(host, 0, rows, LIMIT + 1n);
  expect(widen(host, examinedIndex)).toEqual({ ok: true, affected: 0 });
  host.append("close");
  expect(widen(host, examinedIndex)).toEqual({ ok: true, affected: 0 });
  write(host, 0, rows, 1n);
  expect(widen(host)).toEqual({ ok: true, affected: 2 });
  expect(write(host, 0, rows, -LIMIT - 1n)).toMatchObject({ code: "VALUE_OUT_OF_RANGE" });
  const row = {
    device: "root.a.d1",
    time: 1n,
    measurements: ["w"],
    values: [{ kind: "integer", value: LIMIT + 1n } as const],
  };
  expect(host.apply({ kind: "insertRows", rows: [row] })).toMatchObject({ code: "VALUE_OUT_OF_RANGE" });
});

it.each([1, 40])(
  "flushes and compactions keep the digits of a former INT32 series (%i rows at a time)",
  async (rows) => {
    const host = await start();
    write(host, 0, rows, -1, INT32);
    await host.flushMemtable();
    write(host, 100, rows, -2, INT32);
    widen(host, undefined, "int32ToInt64");
    write(host, 200, rows, LIMIT + 1n);
    write(host, 300, rows, 3, INT32);
    await host.flushMemtable();
    await host.compact(host.engine.files().map(({ index }) => index));
    await host.restart();
    const expected = [-1n, -2n, LIMIT + 1n, 3n].flatMap((value) => Array(rows).fill(value));
    const found = await scanned(host.engine, requestOf(INT64));
    expect(found.map((one) => one.rows.map(([, value]) => value))).toEqual([expected, expected]);
  },
);

it("a log of 0.5.0 with several types in one series gives the file that 0.5.0 wrote", async () => {
  const host = await start();
  write(host, 0, 40, -1, INT32);
  widen(host);
  write(host, 100, 40, 5n);
  expect(write(host, 200, 40, 0.5, FLOAT)).toMatchObject({ code: "TYPE_MISMATCH" });
  await host.flushMemtable();
  expect(host.engine.files()[0]?.digest).toBe("349d575e12d5187b");
});

it("the parts of an undo leave room for widening their numbers", () => {
  const times = range(0, 4096).map(BigInt);
  const ones = times.map(() => 1);
  const rows = block("root.a.d1", times, ...range(0, 200).map((i) => [`s${i}`, INT32, ones] as const));
  const part = { ...rows, number: 1, index: 1, position: 0, isAligned: false, series: [] };
  const sizes = Array.from(partsWithin(part, 2 ** 20), (one) => openBlock(one.block as Uint8Array).rows);
  expect(sizes).toEqual([2048, 2048]);
});
