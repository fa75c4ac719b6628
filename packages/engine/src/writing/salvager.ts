import { type Clock, type Compute, type Disk, hasCode, Pacer, utf8Bytes } from "@ringtide/common";
import { digestOf, type LostRows, SALVAGE_FILE, type SeriesOwners } from "@ringtide/tsfile";
import type { FileIdentity, FileLoss, FileSalvage, SalvageReport, SalvageTarget } from "../api.ts";
import type { DataFile } from "../files/data-file.ts";
import { type DataFiles, findFault, pacedDigester } from "../files/data-files.ts";
import { replacedBySalvaged, salvagedName } from "../files/directory.ts";
import { positionsInOrder } from "../scanning/device-queue.ts";
import type { Device, Schema } from "../schema/schema.ts";

interface SalvagerParts {
  readonly group: number;
  readonly directory: string;
  readonly disk: Disk;
  readonly clock: Clock;
  readonly compute: Compute;
  readonly files: DataFiles;
  readonly schema: Schema;
}

/** A report lists at most this many losses, and roughly this many series names. */
const MOST_LOSSES = 1000;
const MOST_NAMES = 100_000;

/** Saves the intact parts of a damaged file and reports what is lost. */
export class Salvager implements FileSalvage {
  readonly #parts: SalvagerParts;

  constructor(parts: SalvagerParts) {
    this.#parts = parts;
  }

  async salvage(
    name: string,
    copies: readonly string[],
    target: SalvageTarget | undefined,
    signal: AbortSignal,
  ): Promise<SalvageReport> {
    const { group, compute, files } = this.#parts;
    const file = files.find(name);
    const { sizeBytes, points, maker = group, index } = file.record;
    const meta = { group: maker, index, encoderVersion: 1 } as const;
    const owners = await this.#owners();
    const paths = [file.path, ...copies];
    const found = await compute.run(
      SALVAGE_FILE,
      { paths, sizeBytes, owners, target: target && { ...target, meta } },
      { signal },
    );
    const devices = new Map(Array.from(this.#parts.schema.devices(), (device) => [device.id, device]));
    const losses: FileLoss[] = [];
    let listed = 0;
    for (let names = 0; listed < found.lost.length && listed < MOST_LOSSES && names < MOST_NAMES; listed++) {
      const some = await this.#lossOf(file, found.lost[listed] as LostRows, devices);
      for (const { rows } of some) names += rows?.measurements.length ?? 0;
      losses.push(...some);
    }
    const facts = JSON.stringify([name, found.points, found.lost], (_, part: unknown) =>
      typeof part === "bigint" ? String(part) : part,
    );
    return {
      ...{ points, wholePoints: found.points, losses },
      others: found.lost.length - listed,
      lossId: (await digestOf(utf8Bytes(facts))).toString(16),
      file: found.file && { sizeBytes: found.file.sizeBytes, digest: found.file.digest, points: found.file.points },
    };
  }

  async #owners(): Promise<SeriesOwners> {
    const { clock, schema } = this.#parts;
    const pacer = new Pacer(clock);
    const ids: number[] = [];
    const owners: Device[] = [];
    for (const device of schema.devices()) {
      for (const id of device.seriesIds) {
        ids.push(id);
        owners.push(device);
      }
      if (pacer.isDue) await pacer.pace();
    }
    const order = await positionsInOrder(new Float64Array(ids), pacer);
    return {
      seriesIds: order.map((at) => ids[at] as number),
      deviceIds: order.map((at) => (owners[at] as Device).id),
      slots: order.map((at) => (owners[at] as Device).slot),
    };
  }

  /** Describes a loss as queries would see it. Empty if the series were deleted or belong to a split-off group. */
  async #lossOf(
    file: DataFile,
    { deviceId, known }: LostRows,
    devices: ReadonlyMap<number, Device>,
  ): Promise<readonly FileLoss[]> {
    const device = devices.get(deviceId);
    if (device === undefined) return [];
    const series = device.series().filter(({ id }) => known?.seriesIds.includes(id) ?? true);
    if (series.length === 0) return [];
    const ids = new Set(series.map(({ id }) => id));
    const showsOlder = await this.#hasOlder(file, deviceId, ids, known);
    if (known === undefined) return [{ device: device.path, showsOlder }];
    const { from, to, points } = known;
    const measurements = series.map(({ measurement }) => measurement);
    return [{ device: device.path, rows: { measurements, from, to, points }, showsOlder }];
  }

  async #hasOlder(
    { record }: DataFile,
    deviceId: number,
    seriesIds: ReadonlySet<number>,
    range: LostRows["known"],
  ): Promise<boolean> {
    for (const older of this.#parts.files.list) {
      if (older.record.order >= record.order || !older.mayHave(deviceId)) continue;
      try {
        const overlaps = (await older.sources(deviceId)).some(({ base, first, last, seriesIds: ids }) => {
          const isThen = range === undefined || (base + BigInt(first) <= range.to && base + BigInt(last) >= range.from);
          return isThen && ids.some((id) => seriesIds.has(id));
        });
        if (overlaps) return true;
      } catch (error) {
        if (!hasCode(error, "DISK_CORRUPT")) throw error;
        return true; // the content of a damaged file is unknown
      }
    }
    return false;
  }

  async keepSalvaged(name: string, path: string, identity: Omit<FileIdentity, "name">): Promise<void> {
    const { disk, directory, clock, files } = this.#parts;
    files.find(name);
    const pacer = new Pacer(clock);
    const fault = await findFault(
      disk,
      path,
      { name, ...identity },
      pacedDigester(disk, () => pacer.pace()),
    );
    if (fault !== undefined) throw fault;
    const salvaged = salvagedName(name, identity.digest);
    // Only one replacement runs at a time, so any other salvaged file for this name was abandoned.
    for (const other of await disk.list(directory))
      if (replacedBySalvaged(other) === name) await disk.unlink(`${directory}/${other}`);
    const file = await disk.open(path, "readWrite");
    try {
      await file.datasync();
    } finally {
      await file.close();
    }
    await disk.link(path, `${directory}/${salvaged}`);
    await disk.syncDir(directory);
  }
}
