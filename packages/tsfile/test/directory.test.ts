import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import fc from "fast-check";
import { expect, it, onTestFinished } from "vitest";
import { unsyncedDisk } from "../../../test/support/unsynced-disk.ts";
import { DeviceSet } from "../src/file/device-set.ts";
import {
  columnFromValues,
  DataType,
  DeviceLocator,
  encodeBlock,
  FileReader,
  FileWriter,
  timesFromBigints,
} from "../src/index.ts";

it("a set of devices knows the position of each, whether their ids are dense or sparse", () => {
  const gaps = fc
    .constantFrom(1, 3, 40, 100_000)
    .chain((most) => fc.array(fc.integer({ min: 1, max: most }), { size: "large" }));
  fc.assert(
    fc.property(fc.constantFrom(0, 2 ** 31 - 50, 4_000_000_000), gaps, (first, steps) => {
      const ids: number[] = [];
      for (const step of steps) ids.push((ids.at(-1) ?? first) + step);
      const set = new DeviceSet(Uint32Array.from(ids));
      expect(Array.from(set.ids())).toEqual(ids);
      const probes = [0, 2 ** 32 - 1, ...ids.flatMap((one) => [one - 1, one, one + 32])];
      const places = new Map(ids.map((one, place) => [one, place]));
      expect(probes.map((one) => set.placeOf(one))).toEqual(probes.map((one) => places.get(one) ?? -1));
    }),
  );
});

it("pages of a directory that are read again locate the same devices, or report their damage", async () => {
  const directory = await mkdtemp(join(tmpdir(), "tsfile-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  const [disk, path] = [unsyncedDisk(), join(directory, "file")];
  const writer = await FileWriter.create(disk, directory, "file", { group: 16, index: 1, encoderVersion: 1 });
  const ids = Uint32Array.from({ length: 1200 }, (_, i) => i + 1);
  for (const id of ids.filter((one) => one % 2 === 1)) {
    const batch = { rows: 1, times: timesFromBigints([1n]), columns: [columnFromValues(DataType.INT32, [id])] };
    await writer.addDevice(0, id, [id], [DataType.INT32], [encodeBlock(batch, 1)]);
  }
  await writer.finish();
  const reader = await FileReader.open(disk, path);
  onTestFinished(() => reader.close());
  const expected = Array.from(ids, (id) => reader.indexOf(id));
  expect(expected.filter((range) => range !== undefined)).toHaveLength(600);
  const ranges = new DeviceLocator(reader.directory, await reader.readDirectoryPages(0, 3)).rangesOf(ids);
  expect(Array.from(ids, (_, position) => ranges.at(position))).toEqual(expected);

  const bytes = await readFile(path);
  const { start } = reader.directory.rangeOfPage(1);
  bytes.writeUInt8(bytes.readUInt8(start + 9) ^ 1, start + 9);
  await writeFile(path, bytes);
  await expect(reader.readDirectoryPages(0, 3)).rejects.toMatchObject({
    code: "DISK_CORRUPT",
    details: { offset: start },
  });
  expect(await reader.readDirectoryPages(2, 3)).toHaveLength(1);
});
