import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { systemClock } from "@ringtide/common/node";
import { expect, it, onTestFinished } from "vitest";
import { unsyncedDisk } from "../../../test/support/unsynced-disk.ts";
import { FileReader, type Pack, type SeriesOwners, salvageFile } from "../src/index.ts";
import { OWNERS, pointsIn, writePackedFile } from "./packed-file.ts";

const disk = unsyncedDisk();
/** The members of the packs with regular and with irregular times. */
const REGULAR = [7, 1, 5];
const IRREGULAR = [3, 8];

async function written(only?: number) {
  const directory = mkdtempSync(join(tmpdir(), "tsfile-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  await writePackedFile(disk, directory, "whole", only);
  const [whole, made] = [join(directory, "whole"), join(directory, "made")];
  const bytes = readFileSync(whole);
  const all = await pointsIn(disk, whole);
  const reader = await FileReader.open(disk, whole);
  const [regular, irregular] = [(await reader.contentOf(7)) as Pack, (await reader.contentOf(3)) as Pack];
  await reader.close();
  /** Salvages one copy for each list of damaged bytes. */
  const salvage = async (copies: readonly (readonly number[])[], owners: SeriesOwners = OWNERS) => {
    const paths = copies.map((offsets, nth) => {
      const path = join(directory, `copy-${nth}`);
      rmSync(path, { force: true });
      writeFileSync(
        path,
        bytes.map((byte, at) => (offsets.includes(at) ? byte ^ 4 : byte)),
      );
      return path;
    });
    const target = { directory, name: "made", meta: { group: 16, index: 1234, encoderVersion: 1 } } as const;
    const ports = { disk, clock: systemClock };
    const { points, lost, file } = await salvageFile({ paths, sizeBytes: bytes.length, owners, target }, ports);
    const kept = await pointsIn(disk, made);
    expect(kept.isSubsetOf(all)).toBe(true);
    expect([points, file?.points]).toEqual([kept.size, kept.size]);
    return { lost, missing: Array.from(all.difference(kept), (point) => point.split(" ", 4).map(Number)) };
  };
  const directoryAt = Number(bytes.readBigUInt64LE(bytes.length - 48));
  return { bytes, made, regular, irregular, directoryAt, salvage };
}

/** The first byte of a column of a pack's values. Column 0 has the times. */
const columnAt = ({ bodyOffset, header }: Pack, column: number) => bodyOffset + header.columnStart(column);

it("reports every point that it loses to a changed byte", async () => {
  const { directoryAt, salvage } = await written();
  for (let at = 28; at < directoryAt; at += 23) {
    const { lost, missing } = await salvage([[at]]);
    const unreported = missing.filter(([, device, series = 0, time = 0]) =>
      lost.every(
        ({ deviceId, known }) =>
          deviceId !== device ||
          (known !== undefined && !(known.seriesIds.includes(series) && known.from <= time && time <= known.to)),
      ),
    );
    expect(unreported, `byte ${at}`).toEqual([]);
  }
});

it("keeps a pack without its damaged column, and reports the loss for every member", async () => {
  const { regular, salvage } = await written();
  const { lost, missing } = await salvage([[columnAt(regular, 2)]]);
  expect(lost).toEqual([
    { deviceId: 7, known: { seriesIds: [71], from: 700_000n, to: 704_000n, points: 5 } },
    { deviceId: 1, known: { seriesIds: [11], from: 100_000n, to: 100_000n, points: 1 } },
    { deviceId: 5, known: { seriesIds: [51], from: 500_000n, to: 569_000n, points: 70 } },
  ]);
  expect(missing).toHaveLength(76);
});

it("drops the rows that had a value only in the damaged column", async () => {
  const { irregular, salvage } = await written();
  const { missing } = await salvage([[columnAt(irregular, 1)]]);
  expect(new Set(missing.map(([, , series]) => series))).toEqual(new Set([30, 80]));
});

it("loses all members with the times or the table, and names them", async () => {
  const { regular, irregular, salvage } = await written();
  for (const [at, members] of [
    [columnAt(irregular, 0), IRREGULAR],
    [regular.start + 60, REGULAR],
  ] as const) {
    const { lost, missing } = await salvage([[at]]);
    expect(lost.map(({ deviceId }) => deviceId)).toEqual(members);
    expect(new Set(missing.map(([, device]) => device))).toEqual(new Set(members));
  }
});

it("combines the intact columns and tables of all copies", async () => {
  const { regular, irregular, salvage } = await written();
  const first = [columnAt(regular, 1), columnAt(irregular, 0), regular.start + 60];
  expect(await salvage([first, [columnAt(regular, 2), irregular.start]])).toEqual({ lost: [], missing: [] });
});

it.each([
  ["several devices", undefined],
  ["one member of a pack", 2],
  ["one device with its own blocks", 4],
])("loses nothing to a byte changed in the directory or the trailer of a file with %s", async (_, only) => {
  const { bytes, directoryAt, salvage } = await written(only);
  for (let at = directoryAt; at < bytes.length; at++)
    expect(await salvage([[at]]), `byte ${at - directoryAt}`).toEqual({ lost: [], missing: [] });
});

it("drops a member that is no longer in the schema, if the directory cannot be verified", async () => {
  const { bytes, salvage } = await written();
  const without = (list: Uint32Array) => list.filter((_, at) => OWNERS.deviceIds[at] !== 1);
  const { seriesIds, deviceIds, slots } = OWNERS;
  const owners = { seriesIds: without(seriesIds), deviceIds: without(deviceIds), slots: without(slots) };
  const { missing } = await salvage([[bytes.length - 1]], owners);
  expect(missing.map(([, , series]) => series)).toEqual([10, 11, 12]);
});

it("writes file version 3 although the header is lost", async () => {
  const { made, salvage } = await written();
  expect(await salvage([[5]])).toEqual({ lost: [], missing: [] });
  expect(readFileSync(made).readUInt16LE(4)).toBe(3);
});
