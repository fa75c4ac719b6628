import { type Kv, type KvChange, Pacer, utf8Bytes } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import fc from "fast-check";
import { expect, it } from "vitest";
import type { Deletion } from "../src/sources/source.ts";
import { Keys, KeyTag } from "../src/store/store.ts";
import { coveredAmong } from "../src/writing/covered.ts";
import { insert, rowsFrom, useHosts } from "./support/fixtures.ts";
import type { Host } from "./support/host.ts";

const start = useHosts();

const deletion = fc.record({
  seriesIds: fc.uniqueArray(fc.integer({ min: 1, max: 3 }), { minLength: 1 }).map((ids) => new Set(ids)),
  from: fc.bigInt({ min: 0n, max: 12n }),
  length: fc.bigInt({ min: 0n, max: 6n }),
});

function covers(later: Deletion, earlier: Deletion): boolean {
  const hasAll = [...earlier.seriesIds].every((id) => later.seriesIds.has(id));
  return hasAll && later.index > earlier.index && later.from <= earlier.from && later.to >= earlier.to;
}

it("a deletion is covered if a single later one deletes as much, unless a file is still to be written between the two", async () => {
  const pacer = new Pacer(systemClock);
  await fc.assert(
    fc.asyncProperty(
      fc.array(deletion, { maxLength: 25 }),
      fc.array(fc.nat(25), { maxLength: 3 }),
      async (all, gaps) => {
        const deletions = all.map(
          ({ seriesIds, from, length }, i): Deletion => ({
            index: 2 * i,
            deviceId: 1,
            seriesIds,
            from,
            to: from + length,
          }),
        );
        const pending = gaps.map((gap) => 2 * gap + 1);
        const expected = deletions.filter((one) =>
          deletions.some(
            (later) =>
              covers(later, one) && !pending.some((position) => position > one.index && position < later.index),
          ),
        );
        expect((await coveredAmong(deletions, pending, pacer)).toReversed()).toEqual(expected);
      },
    ),
    { numRuns: 1000 },
  );
});

const REMOVE = { kind: "deleteData", patterns: ["root.sg.d.*"], from: 10n, to: 20n } as const;

it("replicas drop the same deletions, whether they compact before the next deletion or after it", async () => {
  const quick = await start();
  // Its turn is so late that it compacts only when a caller waits.
  const slow = await start({ compactionTurn: 1e9 });
  const onBoth = async (change: (replica: Host) => void) => {
    for (const replica of [quick, slow]) {
      change(replica);
      await replica.flushMemtable();
    }
  };
  for (let i = 0; i < 3; i++) await onBoth((replica) => insert(replica, rowsFrom(0, 50)));
  await onBoth((replica) => replica.apply(REMOVE));
  const compact = quick.engine
    .files()
    .slice(1)
    .map(({ index }) => index);
  await onBoth((replica) => replica.append({ compact }));
  await quick.engine.compacted();
  expect(slow.engine.pendingCompactions).toBe(1);
  await onBoth((replica) => replica.apply(REMOVE));
  await slow.engine.compacted();
  expect(await slow.records()).toEqual(await quick.records());
});

it("a replica drops covered deletions that release 0.2.0 kept", async () => {
  const stores: Kv[] = [];
  const wrapKv = (kv: Kv) => {
    stores.push(kv);
    return kv;
  };
  const host = await start({ wrapKv });
  insert(host, rowsFrom(0, 50));
  await host.flushMemtable();
  host.apply(REMOVE);
  await host.flushMemtable();
  const kept: KvChange[] = [];
  for await (const [key, value] of (stores[0] as Kv).entries(new Keys(utf8Bytes("group/16/")).range(KeyTag.deletion)))
    kept.push({ op: "put", key, value });
  expect(kept).toHaveLength(1);
  host.apply(REMOVE);
  await host.flushMemtable();
  const records = await host.records();
  await stores[0]?.write(kept, { sync: true });
  await host.restart();
  expect(await host.records()).not.toEqual(records);
  await host.flushMemtable();
  const others = await start();
  others.follow(host);
  await others.restart();
  await others.engine.settled();
  expect(await host.records()).toEqual(await others.records());
});
