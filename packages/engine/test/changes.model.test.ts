import { PathPattern } from "@ringtide/common";
import { amount, seeds } from "@ringtide/testkit/testing";
import { DataType, MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import type { ChangedDeletion, LogPosition, TimeRange } from "../src/api.ts";
import { block, collect } from "./support/blocks.ts";
import { useHosts } from "./support/fixtures.ts";
import type { Host } from "./support/host.ts";
import { SeededRandom } from "./support/random.ts";
import { issue, remove } from "./support/removals.ts";

const start = useHosts();

const DEVICES = ["root.sg.a", "root.sg.b", "root.sg.c", "root.other.d"];
const ALL = [new PathPattern("root.**")];
const STEPS = 160;
const { signal } = new AbortController();

interface Point {
  readonly device: string;
  readonly time: bigint;
  readonly index: number;
}

function isWithin({ from, to }: TimeRange, time: bigint): boolean {
  return from <= time && time <= to;
}

/** Applies random changes to a replica, and remembers them. */
class Run {
  readonly #host: Host;
  readonly #random: SeededRandom;
  readonly #marksBytes: number;
  readonly #positions: LogPosition[] = [];
  #points: Point[] = [];
  /** The points that were trimmed, dropped or have expired. */
  readonly #removed: Point[] = [];
  readonly #deletions: ChangedDeletion[] = [];
  #newest = 0n;

  constructor(host: Host, random: SeededRandom, marksBytes: number) {
    this.#host = host;
    this.#random = random;
    this.#marksBytes = marksBytes;
    issue(host, { kind: "nameHistory", name: 7 });
    host.engine.changes.keepMarks(marksBytes);
  }

  async step(): Promise<void> {
    const random = this.#random;
    const host = this.#host;
    const choice = random.below(100);
    if (choice < 55) this.#write();
    else if (choice < 65) await this.#delete();
    else if (choice < 69) await this.#expire();
    else if (choice < 77) await host.flushMemtable();
    else if (choice < 78) host.append("close");
    else if (choice < 83) await this.#compact();
    else if (choice < 85) await this.#restart();
    else await this.#check(random.pick([...this.#positions.slice(-2), random.pick(this.#positions)]));
    // Other replicas hand out positions too, so some do not end the marks.
    if (random.chance(15)) this.#positions.push(host.engine.changes.now());
    else if (random.chance(10)) this.#positions.push({ index: host.engine.appliedIndex, history: 7 });
  }

  #time(): bigint {
    const random = this.#random;
    if (random.chance(30)) return BigInt(random.below(Number(this.#newest) + 1));
    this.#newest += BigInt(random.pick([1, 1000, 1000, 3_600_000]));
    return this.#newest;
  }

  #write(): void {
    const device = this.#random.pick(DEVICES);
    const times = Array.from({ length: 1 + this.#random.below(4) }, () => this.#time());
    if (this.#random.chance(50)) {
      const values = [{ kind: "decimal", value: 0.5 }] as const;
      this.#host.apply({
        kind: "insertRows",
        rows: times.map((time) => ({ device, time, measurements: ["s"], values })),
      });
    } else {
      const sorted = Array.from(new Set(times)).sort((a, b) => Number(a - b));
      this.#host.apply({
        kind: "insertBlocks",
        blocks: [block(device, sorted, ["s", DataType.DOUBLE, sorted.map(Number)])],
      });
    }
    expect(this.#host.outcomes.at(-1)).toMatchObject({ ok: true });
    const index = this.#host.engine.appliedIndex;
    for (const time of times) this.#points.push({ device, time, index });
  }

  #take(device: string, range: TimeRange): readonly Point[] {
    const taken = this.#points.filter((point) => point.device === device && isWithin(range, point.time));
    this.#points = this.#points.filter((point) => !taken.includes(point));
    return taken;
  }

  async #delete(): Promise<void> {
    const random = this.#random;
    const path = random.pick(DEVICES);
    if (this.#host.engine.schema.device(path) === undefined) return;
    const isDrop = random.chance(15);
    const first = BigInt(random.below(Number(this.#newest) + 1));
    const from = isDrop || random.chance(20) ? MIN_TIME : first;
    const to = isDrop ? MAX_TIME : first + BigInt(random.below(Number(this.#newest) / 3 + 1));
    const patterns = [path];
    const [{ time: horizon = MIN_TIME } = {}] = await this.#host.engine.changes.horizons([new PathPattern(path)]);
    await remove(this.#host, isDrop ? { kind: "deleteSeries", patterns } : { kind: "deleteData", patterns, from, to });
    const hasEarlier = this.#points.some(({ device, time }) => device === path && time >= horizon && time < from);
    const kind = isDrop ? "drop" : hasEarlier ? "delete" : "trim";
    const taken = this.#take(path, { from, to });
    if (kind !== "delete") this.#removed.push(...taken);
    const index = this.#host.engine.appliedIndex;
    this.#deletions.push({ index, kind, from, to, devices: [{ path, measurements: ["s"] }] });
  }

  async #expire(): Promise<void> {
    const devices = DEVICES.filter(() => this.#random.chance(50));
    const to = BigInt(this.#random.below(Number(this.#newest) / 2 + 1));
    await remove(this.#host, { kind: "expireData", devices, to, from: to, lackedBy: [] });
    for (const device of devices) this.#removed.push(...this.#take(device, { from: MIN_TIME, to }));
  }

  async #compact(): Promise<void> {
    await this.#host.engine.settled();
    const files = this.#host.engine.files().map(({ index }) => index);
    if (files.length > 0) await this.#host.compact(files.slice(this.#random.below(files.length)));
  }

  async #restart(): Promise<void> {
    await this.#host.restart();
    this.#host.engine.changes.keepMarks(this.#marksBytes);
  }

  async #check(since: LogPosition | undefined): Promise<void> {
    if (since === undefined) return;
    const { changes } = this.#host.engine;
    const after = since.index;
    const upTo = changes.now().index;
    const maxTime = this.#random.chance(30) ? BigInt(this.#random.below(Number(this.#newest) + 1)) : MAX_TIME;
    const devices = await collect(changes.spans({ after, upTo, patterns: ALL, maxTime, signal }));
    const missed = this.#points.filter(({ device, time, index }) => {
      const spans = devices.find((one) => one.device === device)?.spans ?? [];
      return index > after && time <= maxTime && !spans.some((span) => isWithin(span, time));
    });
    expect(missed, `points without a span after ${after}`).toEqual([]);
    expect(await collect(changes.deletions(after, upTo, ALL))).toEqual(
      this.#deletions.filter(({ index }) => index > after),
    );
    const gaps = await changes.gaps(since, ALL);
    const unreported = this.#removed.filter(
      ({ device, time, index }) => index > after && !gaps.some((gap) => gap.device === device && isWithin(gap, time)),
    );
    expect(unreported, `removed points without a gap after ${after}`).toEqual([]);
    const horizons = await changes.horizons(ALL);
    const unprotected = this.#removed.filter(
      ({ device, time }) => !horizons.some((horizon) => horizon.path === device && time < horizon.time),
    );
    expect(unprotected, "removed points without a horizon").toEqual([]);
    expect(await changes.gaps(changes.now(), ALL)).toEqual([]);
  }
}

describe.each([
  ["no marks", 0],
  ["a ring of one mark", 1],
  ["a ring of 16 marks", 600],
  ["a large ring", 1 << 20],
])("the changes since a position, with %s", (_, marksBytes) => {
  it.each(seeds(amount(1, 50)))("cover all writes, deletions and removed rows, seed %i", async (seed) => {
    const host = await start({ blockRows: 8 });
    const run = new Run(host, new SeededRandom(seed + marksBytes), marksBytes);
    for (let step = 0; step < STEPS; step++) await run.step();
    await host.flushMemtable();

    // A replica that keeps no marks and never restarts stores the same.
    const other = await start({ blockRows: 8 });
    for (const entry of host.log) other.append(entry);
    await other.engine.settled();
    expect(other.engine.stateDigests.at(-1)).toEqual(host.engine.stateDigests.at(-1));
    expect(await other.engine.changes.horizons(ALL)).toEqual(await host.engine.changes.horizons(ALL));
  });
});
