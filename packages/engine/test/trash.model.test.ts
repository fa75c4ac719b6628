import { systemClock } from "@ringtide/common/node";
import { amount, seeds } from "@ringtide/testkit/testing";
import { MAX_TIME, MIN_TIME, NEWEST_ENCODER_VERSION, openBlock, timeAt, type Value, valueAt } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { unsyncedDisk } from "../../../test/support/unsynced-disk.ts";
import type { TrashContent, TrashHeader } from "../src/api.ts";
import { type DeletedPart, decodeParts, encodePart, partsWithin } from "../src/trash/deleted-parts.ts";
import { readTrash } from "../src/trash/read-trash.ts";
import { useDirectories, useHosts } from "./support/fixtures.ts";
import { Model } from "./support/model.ts";
import { SeededRandom } from "./support/random.ts";
import { randomCommand } from "./support/workload.ts";

const start = useHosts();
const newDirectory = useDirectories();

/** A series with its type, or a point with its value. */
type Item = readonly [key: string, value: Value];

function* itemsOfModel(model: Model): Generator<Item> {
  for (const device of model.devices())
    for (const name of model.measurements(device)) {
      yield [`${device}.${name}`, model.type(device, name) as number];
      for (const [time, value] of model.points(device, name, { from: MIN_TIME, to: MAX_TIME }))
        yield [`${device}.${name} ${time}`, value];
    }
}

function* itemsOfPart({ device, series, block }: DeletedPart): Generator<Item> {
  for (const [i, { measurement, type }] of series.entries()) {
    if (block === undefined) {
      yield [`${device}.${measurement}`, type];
      continue;
    }
    const view = openBlock(block);
    const column = view.column(i);
    const times = view.times();
    for (let row = 0; row < view.rows; row++) {
      const value = valueAt(column, row);
      if (value !== null) yield [`${device}.${measurement} ${timeAt(times, row)}`, value];
    }
  }
}

const byKey = (a: Item, b: Item): number => (a[0] < b[0] ? -1 : 1);

it.each(seeds(amount(1, 30)))(
  "the trash has exactly what each deletion removed, newest first (seed %i)",
  async (seed) => {
    const random = new SeededRandom(seed);
    const folders = new Map<number, TrashHeader & TrashContent & { readonly directory: string }>();
    const host = await start({
      blockRows: 32,
      saveTrash: async (header, write) => {
        const directory = newDirectory();
        await unsyncedDisk().mkdir(directory);
        folders.set(header.index, { ...header, ...(await write(directory)), directory });
      },
    });
    const model = new Model();
    const removed: Item[][] = [];
    for (let step = 0; step < 300; step++) {
      const command = randomCommand(random, model);
      if (("patterns" in command || command.kind === "dropStorageGroup") && random.chance(80)) {
        const before = Array.from(itemsOfModel(model));
        host.apply({ ...command, mark: { number: removed.length, name: seed } });
        model.apply(command);
        const after = new Map(itemsOfModel(model));
        removed.push(before.filter(([key]) => !after.has(key)).sort(byKey));
      } else if (host.apply(command).ok) model.apply(command);
      if (random.chance(5)) host.append("close");
      if (random.chance(10)) await host.engine.settled();
      const files = host.engine.files().map(({ index }) => index);
      if (random.chance(6) && files.length > 0 && host.engine.pendingCompactions === 0)
        host.append({ compact: files.slice(random.below(files.length)).slice(0, 3) });
      if (random.chance(4)) await host.engine.compacted();
      if (random.chance(2)) await host.restart();
    }
    await host.flushMemtable();
    await host.engine.compacted();

    const found = removed.map((): Item[] => []);
    const lastNumbers = new Map<string, number>();
    const how = { disk: unsyncedDisk(), clock: systemClock, skippedDevices: 0, encoderVersion: NEWEST_ENCODER_VERSION };
    for (const folder of Array.from(folders.values()).reverse())
      for await (const whole of readTrash({ ...how, ...folder })) {
        expect(whole.number).toBeLessThanOrEqual(lastNumbers.get(whole.device) ?? removed.length);
        lastNumbers.set(whole.device, whole.number);
        for (const part of partsWithin(whole, random.pick([600, 1 << 20])))
          for (const sent of decodeParts(encodePart(part))) found[sent.number]?.push(...itemsOfPart(sent));
      }
    expect(removed.flat().length).toBeGreaterThan(100);
    expect(found.map((items) => items.sort(byKey))).toEqual(removed);
    expect(host.engine.unsavedMarks()).toEqual([]);
  },
);
