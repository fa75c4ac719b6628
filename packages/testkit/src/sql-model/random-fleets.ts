import type { TypeName } from "@ringtide/sql";
import { SeriesType, typedAs, type Value } from "@ringtide/tsfile";
import type { Dice } from "./dice.ts";
import { aliasOf, type RandomSeries, TAG_KEYS, TAG_VALUES } from "./random-properties.ts";
import { MEASUREMENTS, type Piece, type RandomData, randomValue, typeNameOf } from "./random-series.ts";

/** One step in the history of a fleet. The pieces of an insert belong to different devices. */
export type FleetWrite =
  | { readonly kind: "create" | "drop"; readonly series: readonly RandomSeries[] }
  | { readonly kind: "insert"; readonly pieces: readonly Piece[] }
  | { readonly kind: "delete"; readonly series: readonly RandomSeries[]; readonly from: bigint; readonly to: bigint }
  | { readonly kind: "flush" }
  | { readonly kind: "compact" };

/** Some writes, and the data after them. Queries run between stages, so that stale caches show. */
export interface FleetStage {
  readonly writes: readonly FleetWrite[];
  readonly data: RandomData;
}

/** The series of one device, without points. */
type Device = readonly RandomSeries[];

const TYPES = Object.keys(MEASUREMENTS) as TypeName[];
/** It has every measurement and alias, because the model takes the type of a name from some device. */
const COMPLETE_DEVICE = "root.c.d1";
/** Every fleet has these devices. Their path order differs from the order of their series. */
const FIRST_DEVICES = ["root.a.d1", "root.a.d1-a", "root.a.d1.x", "root.b.d1", COMPLETE_DEVICE];
/** The series of a device named `g` sort between those of its parent. */
const ENDINGS = ["", "", "", "", "", "-a", "-a-b", ".x", ".g", "-a.x"];
/** Tags in paths. Some series store other values for these keys. */
const PATH_TAGS = ["", "", "", ".unit:C", ".unit:cm", '."hall 2:c"', ".9:7.unit:c", ".unit:C.unit:7"];
const ERA_EDGE = 2n ** 52n;

/** Draws many devices of a few kinds, which each send a few single rows. */
export function randomFleet(dice: Dice): readonly FleetStage[] {
  const devices = randomDevices(dice);
  const span = dice.pick([4, 8, 16]);
  const origin = dice.pick([0n, -3n, 1_700_000_000_000n, ERA_EDGE - BigInt(span >> 1)]);
  const times = Array.from({ length: span }, (_, at) => origin + BigInt(at));
  const expired = ["root.a", "root.b"]
    .filter(() => dice.chance(0.15))
    .map((storageGroup) => ({ storageGroup, from: dice.pick(times) }));
  const history: History = { times, disorder: dice.pick([0, 0.03, 0.2]), flushes: dice.pick([1, 3, 6]) / span };
  const early = devices.filter((_, at) => at < FIRST_DEVICES.length || dice.chance(0.9));
  const late = devices.filter((device) => !early.includes(device));
  const middle = 1 + dice.below(span - 1);
  const state = new FleetState();
  return [
    { added: early, sending: early, rounds: times.slice(0, middle) },
    { added: late, sending: devices, rounds: times.slice(middle) },
  ].map(({ added, sending, rounds }) => {
    const writes: FleetWrite[] = added.length === 0 ? [] : [{ kind: "create", series: added.flat() }];
    for (const time of rounds) writes.push(...roundAt(dice, sending, time, history));
    for (const write of writes) state.apply(write);
    return { writes, data: { series: state.series, expired, zone: "UTC", unit: 1n } };
  });
}

function randomDevices(dice: Dice): readonly Device[] {
  const count = dice.pick([24, 24, 40, 40, 40, 80, 80, 200]);
  const paths = new Set(FIRST_DEVICES);
  while (paths.size < count)
    paths.add(
      `root.${dice.pick(["a", "a", "b"])}.d${dice.below(count >> 2)}${dice.pick(ENDINGS)}${dice.pick(PATH_TAGS)}`,
    );
  const hasAliases = dice.chance(0.25);
  const kinds = Array.from({ length: 1 + dice.below(4) }, () => {
    const types = dice.shuffled(TYPES).slice(0, 3 + dice.below(7));
    return kindOf(types, dice.chance(0.5), () => hasAliases && dice.chance(0.6));
  });
  return Array.from(paths, (device) => {
    const tags = randomTags(dice);
    const kind = device === COMPLETE_DEVICE ? kindOf(TYPES, false, () => hasAliases) : dice.pick(kinds);
    return kind.map((one) => ({ ...one, device, tags: dice.chance(0.02) ? randomTags(dice) : tags }));
  });
}

function kindOf(
  types: readonly TypeName[],
  isAligned: boolean,
  hasAlias: () => boolean,
): Omit<RandomSeries, "device">[] {
  return types.map((type) => {
    const [measurement] = MEASUREMENTS[type];
    const alias = hasAlias() ? aliasOf(measurement) : undefined;
    return { measurement, alias, isAligned, ...typedAs(SeriesType[type]), points: [] };
  });
}

function randomTags(dice: Dice): RandomSeries["tags"] {
  const pairs = TAG_KEYS.filter(() => dice.chance(0.6)).map((key) => [key, dice.pick(TAG_VALUES.slice(-3))] as const);
  return pairs.length === 0 ? undefined : new Map(pairs);
}

interface History {
  readonly times: readonly bigint[];
  /** The share of devices that send a late row or an overwrite in a round. */
  readonly disorder: number;
  /** The probability of a flush after a round. */
  readonly flushes: number;
}

/** Most devices send a row at this time. Other writes may follow. */
function* roundAt(dice: Dice, devices: readonly Device[], time: bigint, history: History): Generator<FleetWrite> {
  const { times, disorder, flushes } = history;
  const rowsOf = (share: number, timeOf: () => bigint): FleetWrite => {
    const pieces = devices.filter(() => dice.chance(share)).map((device) => randomPiece(dice, device, timeOf()));
    return { kind: "insert", pieces };
  };
  yield rowsOf(dice.pick([0.3, 0.9, 1]), () => time);
  yield rowsOf(disorder, () => dice.pick(times.filter((one) => one <= time)));
  if (dice.chance(2 * disorder)) {
    const share = dice.pick([0.02, 0.3]);
    const series = devices.filter(() => dice.chance(share)).flatMap((one) => one.filter(() => dice.chance(0.7)));
    const from = dice.pick(times);
    if (series.length > 0) yield { kind: "delete", series, from, to: from + BigInt(dice.below(4)) };
  }
  if (dice.chance(disorder)) {
    const series = [dice.pick(dice.pick(devices))];
    yield { kind: "drop", series };
    yield { kind: "create", series };
  }
  if (!dice.chance(flushes)) return;
  yield { kind: "flush" };
  if (dice.chance(0.05)) yield { kind: "compact" };
}

/** A row may lack some columns, or have null in them, but has at least one value. */
function randomPiece(dice: Dice, device: Device, time: bigint): Piece {
  const series = dice.chance(0.85) ? device : dice.shuffled(device).slice(0, 1 + dice.below(3));
  const columns = series.map((one) => ({ name: one.measurement, type: typeNameOf(one) }));
  const kept = dice.below(columns.length);
  const cells = columns.map(({ type }, at) => (at !== kept && dice.chance(0.1) ? null : randomValue(dice, type)));
  return { device: (device[0] as RandomSeries).device, columns, rows: [{ time, cells }] };
}

/** Applies writes to plain maps. */
class FleetState {
  readonly #byPath = new Map<string, { readonly series: RandomSeries; readonly values: Map<bigint, Value> }>();

  get series(): RandomSeries[] {
    return Array.from(this.#byPath.values(), ({ series, values }) => {
      const points = Array.from(values, ([time, value]) => ({ time, value }));
      return { ...series, points: points.sort((a, b) => (a.time < b.time ? -1 : 1)) };
    });
  }

  apply(write: FleetWrite): void {
    if (write.kind === "insert") for (const piece of write.pieces) this.#insert(piece);
    if (!("series" in write)) return;
    for (const series of write.series) {
      const path = `${series.device}.${series.measurement}`;
      if (write.kind === "delete") for (let time = write.from; time <= write.to; time++) this.#at(path).delete(time);
      else if (write.kind === "drop") this.#byPath.delete(path);
      else this.#byPath.set(path, { series, values: new Map() });
    }
  }

  #insert({ device, columns, rows }: Piece): void {
    for (const [at, { name }] of columns.entries()) {
      const values = this.#at(`${device}.${name}`);
      for (const { time, cells } of rows) if (cells[at] !== null) values.set(time, cells[at] as Value);
    }
  }

  #at(path: string): Map<bigint, Value> {
    const known = this.#byPath.get(path);
    if (known === undefined) throw new Error(`the fleet has no series ${path}`);
    return known.values;
  }
}
