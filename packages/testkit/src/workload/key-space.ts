import { assert, type SlotStrategy, slotOf } from "@ringtide/common";
import type { SeededRandom } from "../random/seeded-random.ts";

/** One register of a history: a series at one time. */
export interface PointKey {
  readonly device: string;
  readonly measurement: string;
  readonly time: number;
}

/** The name of the point in histories: `root.h.d1.v@1000`. */
export function keyText({ device, measurement, time }: PointKey): string {
  return `${device}.${measurement}@${time}`;
}

const STORAGE_GROUP = "root.history";
const MEASUREMENT = "v";
const FIRST_HOT_TIME = 1_000;
const FIRST_COLD_TIME = 1_000_000;
const MAX_DEVICES_TRIED = 100_000;

interface KeySpaceShape {
  /** Data groups of the cluster. Each must own an equal range of slots, as in a newly formed cluster. */
  readonly groups: number;
  readonly slotStrategy: SlotStrategy;
  /** With more than one, some devices share a group. */
  readonly devicesPerGroup: number;
  /** Number of frequently used points of each device, and of rarely used ones. */
  readonly hotTimes: number;
  readonly coldTimes: number;
  /** Share of the operations that use hot points. */
  readonly hotShare: number;
}

/** The points that all clients of a workload share. They are spread over all data groups. */
export class KeySpace {
  readonly storageGroup = STORAGE_GROUP;
  readonly measurement = MEASUREMENT;
  readonly devices: readonly string[];
  readonly #shape: KeySpaceShape;

  constructor(shape: KeySpaceShape) {
    assert(shape.hotTimes >= 1 && shape.coldTimes >= 1, "a key space has hot and cold points");
    this.#shape = shape;
    this.devices = devicesOver(shape);
  }

  /** Returns a key space with the same points, from which only the hot ones are picked. */
  hot(): KeySpace {
    return new KeySpace({ ...this.#shape, hotShare: 1 });
  }

  /** Every point, once. */
  all(): PointKey[] {
    const { hotTimes, coldTimes } = this.#shape;
    const times = [
      ...Array.from({ length: hotTimes }, (_, i) => FIRST_HOT_TIME + i),
      ...Array.from({ length: coldTimes }, (_, i) => FIRST_COLD_TIME + i),
    ];
    return this.devices.flatMap((device) => times.map((time) => ({ device, measurement: MEASUREMENT, time })));
  }

  pick(random: SeededRandom): PointKey {
    return { device: random.pick(this.devices), measurement: MEASUREMENT, time: this.#time(random) };
  }

  /** Picks up to `count` different points of one device, hot and cold. */
  pickOfDevice(random: SeededRandom, count: number): readonly PointKey[] {
    const device = random.pick(this.devices);
    const times = new Set(Array.from({ length: count }, () => this.#time(random)));
    return Array.from(times, (time) => ({ device, measurement: MEASUREMENT, time }));
  }

  #time(random: SeededRandom): number {
    const { hotTimes, coldTimes, hotShare } = this.#shape;
    return random.chance(hotShare)
      ? FIRST_HOT_TIME + random.below(hotTimes)
      : FIRST_COLD_TIME + random.below(coldTimes);
  }
}

/** Picks from the devices d1, d2, … until each group owns `devicesPerGroup` of them. */
function devicesOver({ groups, devicesPerGroup, slotStrategy }: KeySpaceShape): string[] {
  const owned = new Array<number>(groups).fill(0);
  const devices: string[] = [];
  for (let i = 1; devices.length < groups * devicesPerGroup; i++) {
    assert(i < MAX_DEVICES_TRIED, `${groups} groups have devices each`);
    const device = `${STORAGE_GROUP}.d${i}`;
    const group = Math.floor((slotOf(device, slotStrategy) * groups) / slotStrategy.slotCount);
    if ((owned[group] ?? 0) >= devicesPerGroup) continue;
    owned[group] = (owned[group] ?? 0) + 1;
    devices.push(device);
  }
  return devices;
}
