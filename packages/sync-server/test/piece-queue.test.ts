import { type Deferred, deferred, RingtideError } from "@ringtide/common";
import type { ImportItem } from "@ringtide/engine";
import { expect, it } from "vitest";
import { IncomingRange, type Piece } from "../src/incoming-range.ts";
import { type Outcome, PieceQueue } from "../src/piece-queue.ts";

const MAX_BYTES = 100;
const NOTHING: Outcome = { affected: 0, refused: [] };

function makeRange(): IncomingRange {
  const end = { index: 5, name: 1 };
  return new IncomingRange({ feed: 1, group: 1, done: null, end, cut: 1, targetPath: "root", splits: [], protocol: 4 });
}

/** A queue whose writes the test completes explicitly. */
class Tried {
  readonly range = makeRange();
  readonly writes: { readonly names: string; readonly end: Deferred<Outcome> }[] = [];
  readonly done: string[] = [];
  readonly queue = new PieceQueue(MAX_BYTES, (_, pieces) => {
    const end = deferred<Outcome>();
    this.writes.push({ names: pieces.map(({ items }) => items[0]?.device).join(), end });
    return end.promise;
  });

  add(device: string, sizeBytes = 10, kind: "rows" | "deletion" = "rows", range = this.range): void {
    const item = { kind, device, measurements: [], place: { major: 0, minor: 1 } } as unknown as ImportItem;
    const piece: Piece = { range, items: [item], sizeBytes, decodedBytes: 0 };
    this.queue.add({
      ...piece,
      done: ({ error, affected }) => this.done.push(`${device} ${error?.code ?? affected}`),
    });
  }

  async end(outcome: Outcome | RingtideError = NOTHING): Promise<void> {
    const { end } = this.writes.at(-1) ?? {};
    if (outcome instanceof RingtideError) end?.reject(outcome);
    else end?.resolve(outcome);
    await new Promise((resolve) => setImmediate(resolve));
  }

  get order(): readonly string[] {
    return this.writes.map(({ names }) => names);
  }
}

it("has one entry in flight, and batches queued pieces of one range and type up to a size", async () => {
  const tried = new Tried();
  tried.add("a");
  for (const device of ["b", "c"]) tried.add(device);
  tried.add("d", 10, "deletion");
  tried.add("e");
  tried.add("f", 95);
  tried.add("g", 10, "rows", makeRange());
  for (const names of ["a", "b,c", "d", "e", "f", "g"]) {
    expect(tried.order.at(-1)).toBe(names);
    await tried.end({ affected: 7, refused: [] });
  }
  expect(tried.done).toEqual(["a 7", "b 7", "c 0", "d 7", "e 7", "f 7", "g 7"]);
  await tried.queue.idle();
});

it("writes nothing of a range after a failure, and continues with the next range", async () => {
  const tried = new Tried();
  for (const device of ["a", "b", "c"]) tried.add(device);
  tried.add("d", 10, "deletion");
  tried.add("e", 10, "rows", makeRange());
  await tried.end();
  await tried.end(new RingtideError("DISK_FULL", "full"));
  await tried.end();
  expect(tried.order).toEqual(["a", "b,c", "e"]);
  expect(tried.done).toEqual(["a 0", "b DISK_FULL", "c DISK_FULL", "d DISK_FULL", "e 0"]);
});

it("signals when the queue has space again", async () => {
  const tried = new Tried();
  tried.add("a");
  tried.add("b", 60);
  tried.add("c", 60);
  let hasRoom = false;
  void tried.queue.room().then(() => {
    hasRoom = true;
  });
  await Promise.resolve();
  expect(hasRoom).toBe(false);
  await tried.end();
  expect(hasRoom).toBe(true);
});

it("limits the number of parts without items, such as those that announce a range", async () => {
  const tried = new Tried();
  for (let i = 0; i < 1000; i++) tried.add("a", 0);
  let hasRoom = false;
  void tried.queue.room().then(() => {
    hasRoom = true;
  });
  await new Promise((resolve) => setImmediate(resolve));
  expect(hasRoom).toBe(false);
  await tried.end();
  expect(hasRoom).toBe(true);
});
