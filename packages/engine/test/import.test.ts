import { systemClock } from "@ringtide/common/node";
import { DataType, NEWEST_ENCODER_VERSION, openBlock } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import type { DeviceBlock, FeedPosition, ImportItem, KnownSplit } from "../src/api.ts";
import { recoded } from "../src/commands/check.ts";
import { decodeCommand, encodeCommand } from "../src/commands/commands.ts";
import { beginRange, decodeItems, encodeItems, itemBytes } from "../src/commands/import.ts";
import { block } from "./support/blocks.ts";
import { DEVICE, expectedRows, rows, rowsFrom, useHosts } from "./support/fixtures.ts";
import { GROUP, type Host } from "./support/host.ts";

const start = useHosts();
const FIRST: FeedPosition = { index: 100, name: 1 };

interface Sent {
  readonly feedPosition?: FeedPosition;
  readonly cut?: number;
  readonly group?: number;
  readonly splits?: readonly KnownSplit[];
}

function send(host: Host, items: readonly ImportItem[], sent: Sent = {}) {
  const { feedPosition = FIRST, cut = 1, group = 3, splits = [] } = sent;
  return host.apply({ kind: "import", origin: { feed: 9, group }, feedPosition, cut, splits, items });
}

function rowsAt(minor: number, rows: DeviceBlock, major = 2): ImportItem {
  return { kind: "rows", place: { major, minor }, ...rows };
}

const TEN = rowsAt(1, rowsFrom(0, 10));

describe("rows that another cluster sends", () => {
  it("take effect once, also after a restart: what was deleted here since stays deleted", async () => {
    const host = await start();
    expect(send(host, [TEN])).toEqual({ ok: true, affected: 10 });
    host.apply({ kind: "deleteData", patterns: [DEVICE], from: 0n, to: 4n });
    for (const prepare of [() => undefined, () => host.restart(), () => host.flushMemtable(), () => host.restart()]) {
      await prepare();
      expect(send(host, [TEN])).toEqual({ ok: true, affected: 0 });
      expect(await rows(host)).toEqual(expectedRows(5, 5));
    }
  });

  it("stay expired here when they come again, also after their file is gone", async () => {
    const host = await start();
    send(host, [TEN]);
    await host.flushMemtable();
    const expiry = { kind: "expireData", devices: [DEVICE], from: 0n, to: 4n, lackedBy: [] } as const;
    expect(host.append(encodeCommand(undefined, expiry))).toMatchObject({ ok: true });
    const compact = () => host.compact(host.engine.files().map(({ index }) => index));
    for (const prepare of [() => undefined, compact, () => host.restart()]) {
      await prepare();
      expect(send(host, [TEN])).toEqual({ ok: true, affected: 0 });
      expect(await rows(host)).toEqual(expectedRows(5, 5));
    }
  });

  it("resume after the last applied item, also when they arrive in different batches", async () => {
    const host = await start();
    send(host, [TEN]);
    host.apply({ kind: "deleteData", patterns: [DEVICE], from: 0n, to: 4n });
    expect(send(host, [TEN, rowsAt(2, rowsFrom(10, 2))])).toEqual({ ok: true, affected: 2 });
    expect(await rows(host)).toEqual(expectedRows(5, 7));
    // Its blocks may be divided differently now, so a partly imported device starts from scratch.
    expect(send(host, [TEN], { cut: 2 })).toEqual({ ok: true, affected: 10 });
    expect(send(host, [rowsAt(1, rowsFrom(0, 1), 1)], { cut: 2 })).toEqual({ ok: true, affected: 0 });
  });

  it("are refused when their source sent another range at that position", async () => {
    const host = await start();
    send(host, [TEN]);
    for (const feedPosition of [
      { index: 100, name: 2 },
      { index: 99, name: 1 },
    ])
      expect(send(host, [TEN], { feedPosition })).toMatchObject({ ok: false, code: "SOURCE_MISMATCH" });
    expect(send(host, [TEN], { feedPosition: { index: 99, name: 1 }, group: 4 })).toMatchObject({ ok: true });
    expect(send(host, [TEN], { feedPosition: { index: 101, name: 5 } })).toEqual({ ok: true, affected: 10 });
  });

  it("do not replace what another part of their split group has sent since", async () => {
    const host = await start();
    const splits = [
      { group: 4, epoch: 150, parts: [] },
      { group: 3, epoch: 150, parts: [] },
    ];
    // Nothing of the range was read after the split yet, so nothing is newer.
    expect(send(host, [TEN])).toEqual({ ok: true, affected: 10 });
    const newer: FeedPosition = { index: 160, name: 2 };
    expect(send(host, [rowsAt(1, rowsFrom(0, 3))], { group: 4, feedPosition: newer, splits })).toMatchObject({
      ok: true,
    });
    for (const prepare of [() => undefined, () => host.restart(), () => host.flushMemtable(), () => host.restart()]) {
      await prepare();
      expect(send(host, [rowsAt(2, rowsFrom(0, 10))])).toMatchObject({ ok: false, code: "SOURCE_SPLIT" });
    }
    // The part that keeps the number continues with its own rows. So does a group that had sent nothing.
    expect(send(host, [rowsAt(2, rowsFrom(20, 1))], { splits: [{ group: 3, epoch: 150, parts: [] }] })).toMatchObject({
      ok: true,
    });
    send(host, [TEN], { group: 6, splits: [{ group: 5, epoch: 150, parts: [] }] });
    expect(send(host, [TEN], { group: 5 })).toMatchObject({ ok: false, code: "SOURCE_SPLIT" });
    const begins = [beginRange({ feed: 9, group: 5 }, { index: 90, name: 9 })];
    expect(send(host, begins, { group: 5, splits: [{ group: 5, epoch: 150, parts: [] }] })).toMatchObject({ ok: true });
  });

  it("are not repeated by the parts of their group when it has split since: what was deleted here stays deleted", async () => {
    const host = await start();
    const split = { group: 3, epoch: 150, parts: [4, 5] };
    const after = (group: number) => ({ group, splits: [split, { group, epoch: 150, parts: [] }], cut: 2 });
    const whole = rowsAt(Number.MAX_SAFE_INTEGER, rowsFrom(0, 10));
    const later = (major: number) => rowsAt(1, rowsFrom(10 * major, 1), major);
    expect(send(host, [whole])).toEqual({ ok: true, affected: 10 });
    host.apply({ kind: "deleteData", patterns: [DEVICE], from: 0n, to: 4n });
    expect(send(host, [whole, later(3)], after(3))).toEqual({ ok: true, affected: 1 });
    for (const [i, prepare] of [() => undefined, () => host.flushMemtable(), () => host.restart()].entries()) {
      await prepare();
      expect(send(host, [whole, later(4 + i)], after(4))).toEqual({ ok: true, affected: 1 });
    }
    expect(send(host, [whole, later(3)], after(5))).toEqual({ ok: true, affected: 1 });
    expect(await rows(host)).toEqual([...expectedRows(5, 5), ...[30, 40, 50, 60].flatMap((at) => expectedRows(at, 1))]);
  });

  it("leave no trace when a series has another type here", async () => {
    const host = await start();
    host.apply({ kind: "insertBlocks", blocks: [block(DEVICE, [0n], ["s", DataType.INT32, [1]])] });
    expect(send(host, [TEN])).toMatchObject({ ok: false, code: "TYPE_MISMATCH" });
    host.apply({ kind: "deleteSeries", patterns: [DEVICE] });
    expect(send(host, [TEN])).toEqual({ ok: true, affected: 10 });
  });

  it("are deleted for good, also by several deletions of one device at once", async () => {
    const host = await start();
    send(host, [TEN]);
    await host.flushMemtable();
    const deletion = (minor: number, from: bigint, to: bigint): ImportItem => {
      const place = { major: 0, minor };
      return { kind: "deletion", place, device: DEVICE, measurements: ["s"], dropsSeries: false, from, to };
    };
    const feedPosition = { index: 200, name: 2 };
    send(host, [deletion(1, 0n, 1n), deletion(2, 5n, 5n), deletion(3, 0n, 2n)], { feedPosition });
    const left = [3, 4, 6, 7, 8, 9].map((time) => [BigInt(time), time]);
    for (const prepare of [() => undefined, () => host.flushMemtable(), () => host.restart()]) {
      await prepare();
      expect(await rows(host)).toEqual(left);
    }
    await host.compact(host.engine.files().map(({ index }) => index));
    await host.restart();
    expect(await rows(host)).toEqual(left);
  });

  it("record the position of a series that already existed: it stays deleted here when it is resent", async () => {
    const host = await start();
    send(host, [TEN], { group: 4 });
    const series: ImportItem = {
      ...{ kind: "series", place: { major: 1, minor: 1 }, device: DEVICE, measurements: ["s"], path: `${DEVICE}.s` },
      ...{ type: DataType.DOUBLE, encoding: "GORILLA", compression: "SNAPPY" },
    };
    expect(send(host, [series])).toEqual({ ok: true, affected: 0 });
    host.apply({ kind: "deleteSeries", patterns: [DEVICE] });
    expect(send(host, [series])).toEqual({ ok: true, affected: 0 });
    expect(host.engine.schema.seriesCount).toBe(0);
  });

  it("count as duplicates when they are resent and the series has another type by now", async () => {
    const host = await start();
    send(host, [TEN]);
    host.apply({ kind: "deleteSeries", patterns: [DEVICE] });
    host.apply({ kind: "insertBlocks", blocks: [block(DEVICE, [0n], ["s", DataType.INT32, [1]])] });
    const origin = { feed: 9, group: 3 };
    const repeat = encodeCommand(undefined, {
      kind: "import",
      origin,
      feedPosition: FIRST,
      cut: 1,
      splits: [],
      items: [TEN],
    });
    // The check cannot tell this from a column that was left out the first time.
    expect(() => Array.from(host.engine.check(repeat))).toThrow(`${DEVICE}.s`);
    expect(host.append(repeat)).toEqual({ ok: true, affected: 0 });
  });

  it("are encoded again for nodes that do not know their encoder yet", async () => {
    const { device, measurements } = TEN;
    const series: ImportItem = {
      ...{ kind: "series", place: { major: 1, minor: 1 }, device, measurements, path: `${device}.s` },
      ...{ type: DataType.DOUBLE, encoding: "", compression: "" },
    };
    const items = [series, TEN];
    const origin = { feed: 9, group: 3 };
    const payload = encodeCommand(undefined, {
      kind: "import",
      origin,
      feedPosition: FIRST,
      cut: 1,
      splits: [],
      items,
    });
    expect(await recoded(payload, NEWEST_ENCODER_VERSION, systemClock)).toBe(payload);
    const { command } = decodeCommand(await recoded(payload, 1, systemClock));
    const [first, second] = command.kind === "import" ? command.items : [];
    expect(first).toEqual(series);
    expect(second?.kind === "rows" && openBlock(second.block).encoderVersion).toBe(1);
  });
});

it("an item's encoding never exceeds its estimated size, whatever its names are", () => {
  const names = ["s", "ä", "表", "😀", "x".repeat(300)];
  const common = { place: { major: 2 ** 52, minor: 2 ** 52 }, device: "root.表.😀" };
  const kinds: readonly ImportItem[] = [
    { ...common, kind: "rows", measurements: names, block: new Uint8Array(1000) },
    { ...common, kind: "deletion", measurements: names, dropsSeries: true, from: -(2n ** 60n), to: 2n ** 60n },
    ...names.map((name): ImportItem => {
      const path = `${common.device}.${name}`;
      const how = { type: DataType.TEXT, encoding: "DICTIONARY", compression: "UNCOMPRESSED" };
      return { ...common, ...how, kind: "series", measurements: [name], path };
    }),
  ];
  const empty = encodeItems([]).length;
  for (const item of kinds) expect(encodeItems([item]).length - empty).toBeLessThanOrEqual(itemBytes(item));
});

describe("ranges of one source", () => {
  const SECOND: FeedPosition = { index: 200, name: 2 };
  const THIRD: FeedPosition = { index: 300, name: 3 };
  const begin = (host: Host, done: FeedPosition | undefined, feedPosition: FeedPosition, group = 3) =>
    send(host, [beginRange({ feed: 9, group }, done)], { feedPosition, group });
  const TAKEN = { ok: true, affected: 0 };
  const REFUSED = { ok: false, code: "SOURCE_MISMATCH" };

  it("follow one another, also when they begin twice, after restarts, and in a replica made of a snapshot", async () => {
    let host = await start();
    expect(begin(host, undefined, FIRST)).toEqual(TAKEN);
    expect(send(host, [TEN])).toEqual({ ok: true, affected: 10 });
    expect(begin(host, undefined, FIRST)).toEqual(TAKEN);
    expect(send(host, [TEN])).toEqual({ ok: true, affected: 0 });
    await host.flushMemtable();
    const copy = await start();
    const directory = `${host.directory}/snapshot`;
    const manifest = await host.engine.exportSnapshot(directory);
    await copy.stop();
    copy.follow(host);
    await copy.install(directory, manifest);
    await Promise.all([host.restart(), copy.open()]);
    for (host of [host, copy]) {
      expect(begin(host, SECOND, THIRD)).toMatchObject(REFUSED);
      expect(begin(host, FIRST, SECOND)).toEqual(TAKEN);
      expect(begin(host, FIRST, SECOND)).toEqual(TAKEN);
      expect(begin(host, SECOND, THIRD)).toEqual(TAKEN);
    }
  });

  it("are refused when the source is a clone of another one, or was rolled back", async () => {
    const host = await start();
    begin(host, undefined, FIRST);
    begin(host, FIRST, SECOND);
    for (const feedPosition of [THIRD, { index: 200, name: 7 }, { index: 150, name: 7 }])
      expect(begin(host, FIRST, feedPosition)).toMatchObject(REFUSED);
    expect(begin(host, undefined, THIRD)).toMatchObject(REFUSED);
    expect(begin(host, THIRD, { index: 400, name: 4 })).toMatchObject({
      message: expect.stringContaining("this cluster has lost the changes after entry 200"),
    });
    expect(begin(host, { ...SECOND, name: 7 }, THIRD)).toMatchObject(REFUSED);
    expect(begin(host, SECOND, THIRD)).toEqual(TAKEN);
    // The history of a split part, or of a sync that starts from scratch, is unknown here.
    expect(begin(host, SECOND, { index: 210, name: 8 }, 4)).toEqual(TAKEN);
  });

  it("are forgotten with their feed, also after a restart", async () => {
    const host = await start();
    for (const group of [3, 4]) begin(host, undefined, FIRST, group);
    await host.flushMemtable();
    expect(host.engine.sources()).toEqual([9]);
    expect(begin(host, SECOND, THIRD)).toMatchObject(REFUSED);
    host.append({ close: { feedPosition: 0, flushedMs: 0, news: [], gone: [9] } });
    await host.engine.settled();
    for (const prepare of [() => undefined, () => host.restart()]) {
      await prepare();
      expect(host.engine.sources()).toEqual([]);
    }
    expect(begin(host, SECOND, THIRD)).toEqual(TAKEN);
    expect(begin(host, FIRST, SECOND, 4)).toEqual(TAKEN);
    await host.flushMemtable();
    await host.restart();
    expect(begin(host, FIRST, SECOND)).toMatchObject(REFUSED);
  });

  it("are known to all parts of a group that splits", async () => {
    const host = await start();
    begin(host, undefined, FIRST);
    await host.flushMemtable();
    const { checkpointIndex: epoch } = host.engine;
    const parts = await host.split([
      { group: GROUP, slots: [[0, 5000]] },
      { group: 17, slots: [[5000, 10_000]] },
    ]);
    const origin = { feed: 9, group: 3 };
    for (const part of parts) {
      const apply = (index: number, done: FeedPosition) => {
        const command = {
          kind: "import",
          origin,
          feedPosition: THIRD,
          cut: 1,
          splits: [],
          items: [beginRange(origin, done)],
        } as const;
        return part.apply(index, encodeCommand(undefined, command, epoch));
      };
      expect(apply(epoch + 1, SECOND)).toMatchObject(REFUSED);
      expect(apply(epoch + 2, FIRST)).toEqual(TAKEN);
      await part.close();
    }
  });

  it("are checked only by a replica that has applied all acknowledged entries", async () => {
    const host = await start();
    begin(host, undefined, FIRST);
    const origin = { feed: 9, group: 3 };
    const command = {
      kind: "import",
      origin,
      feedPosition: THIRD,
      cut: 1,
      splits: [],
      items: [beginRange(origin, SECOND)],
    } as const;
    const check = (isCurrent: boolean) => Array.from(host.engine.check(encodeCommand(undefined, command), isCurrent));
    expect(() => check(true)).toThrow("this cluster has lost");
    expect(() => check(false)).not.toThrow();
    expect(decodeCommand(encodeCommand(undefined, command)).command).toEqual(command);
  });

  it("cannot have a begin item among the items that a source sends", () => {
    expect(() => decodeItems(encodeItems([beginRange({ feed: 9, group: 3 }, FIRST)]))).toThrow("unexpected begin item");
  });
});
