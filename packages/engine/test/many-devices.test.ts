import { expect, it } from "vitest";
import { range } from "./support/blocks.ts";
import { HastyClock } from "./support/clocks.ts";
import { ALWAYS, expectedRows, insert, rows, rowsFrom, useHosts } from "./support/fixtures.ts";

const startHost = useHosts();
const pathOf = (device: number) => `root.sg.d${device}`;

it("a deletion encodes no buffered rows, and still spares the rows that follow it", async () => {
  const host = await startHost();
  insert(host, ...range(0, 100).map((device) => rowsFrom(0, 2, pathOf(device))));
  const before = host.engine.memtableBytes;
  host.apply({ kind: "deleteData", patterns: ["root.sg"], ...ALWAYS, from: 1n });
  expect(host.engine.memtableBytes).toBe(before);
  insert(host, rowsFrom(2, 1, pathOf(7)));
  const expected = [[...expectedRows(0, 1), ...expectedRows(2, 1)], expectedRows(0, 1)];
  expect([await rows(host, pathOf(7)), await rows(host, pathOf(8))]).toEqual(expected);
  await host.flushMemtable();
  expect([await rows(host, pathOf(7)), await rows(host, pathOf(8))]).toEqual(expected);
});

/** Every reading takes 1 ms, so the number of turns does not depend on the machine. */
class CountingClock extends HastyClock {
  turns = 0;

  constructor() {
    super({ isStill: true, lookMs: 1 });
  }

  override nextTurn(callback: () => void): void {
    this.turns++;
    super.nextTurn(callback);
  }
}

it("opening a replica, and searching it for expired points, yield as they go through the devices", async () => {
  const clock = new CountingClock();
  const host = await startHost({ clock });
  insert(host, ...range(0, 200).map((device) => rowsFrom(0, 1, pathOf(device))));
  await host.flushMemtable();
  clock.turns = 0;
  await host.restart();
  // One pass over the devices takes 200 ms, in turns of 4 ms.
  expect(clock.turns).toBeGreaterThanOrEqual(50);
  clock.turns = 0;
  await host.engine.findExpired([{ path: "root.other", from: 5n }]);
  expect(clock.turns).toBeGreaterThanOrEqual(50);
});

it("finds a file in which the rows of very many devices are deleted, and compacts it", async () => {
  const host = await startHost();
  insert(host, ...range(0, 1100).map((device) => rowsFrom(0, 1, pathOf(device))), rowsFrom(0, 1, "root.kept.d"));
  await host.flushMemtable();
  host.apply({ kind: "deleteData", patterns: ["root.sg.*.s"], ...ALWAYS });
  expect(await host.engine.findGarbage()).toMatchObject([{ index: 2 }]);
  await host.compact([2]);
  expect(host.engine.files().map(({ points }) => points)).toEqual([1]);
});
