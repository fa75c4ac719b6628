/*
 * The leader's part of a command that removes rows: it finds the devices that keep no earlier point, and how new the
 * removed rows may be. Whatever it cannot read counts as trimmed, because a trim destroys no result of a continuous query.
 */

import { hasCode, type Pacer } from "@ringtide/common";
import { MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import type { Command, DeviceSpan, EngineReader, Removal, RemovalRequest, RemovalSearch, TimeRange } from "../api.ts";
import { matchChosen, matchDevices, matchItem, matchStorageGroup, matchTemplate } from "../commands/matches.ts";
import { decodeRanges } from "../deleted-times.ts";
import type { DataFile } from "../files/data-file.ts";
import { ALL_TIMES, earlier, later } from "../reads.ts";
import type { ReadableReplica } from "../scanning/device-queue.ts";
import type { Match } from "../schema/matched-series.ts";
import type { Device, Schema } from "../schema/schema.ts";
import { firstPoints } from "./first-points.ts";

/** The points of some series in some ranges, which ascend. */
interface Cut {
  readonly matched: readonly Match[];
  readonly ranges: readonly TimeRange[];
}

/** One range of one device. */
interface Step extends TimeRange {
  readonly ids: Match["ids"];
}

interface Candidate {
  readonly device: Device;
  /** Ordered by their start. */
  steps: readonly Step[];
  /** The first step that is not known to be a trim. */
  next: number;
  /** The end of the steps before it. */
  through: bigint | undefined;
  /** True once an earlier point has been found for step `next`. */
  isDecided: boolean;
  /** True while a read has shown every trim so far to be without points. */
  isEmpty: boolean;
  /** True if the trims may remove a row. */
  hasRows: boolean;
}

interface SearchParts {
  readonly replica: ReadableReplica;
  readonly scan: EngineReader["scan"];
  readonly pacer: Pacer;
}

const DEVICES_PER_SCAN = 4096;
const DEVICES_PER_STEP = 256;

export class ReplicaRemovalSearch implements RemovalSearch {
  readonly #parts: SearchParts;
  readonly #request: RemovalRequest;
  readonly #candidates = new Map<string, Candidate>();
  /** By device, the rows that have entered the log during the search. */
  readonly #written = new Map<string, TimeRange>();
  #version = 0;
  /** The newest time that may be removed. */
  #newest = MIN_TIME;
  #isGuessed = false;

  constructor(parts: SearchParts, request: RemovalRequest) {
    this.#parts = parts;
    this.#request = request;
  }

  noteWritten({ device, from, to }: DeviceSpan): void {
    const known = this.#written.get(device) ?? { from, to };
    this.#written.set(device, { from: earlier(from, known.from), to: later(to, known.to) });
  }

  async findEarlierPoints(signal: AbortSignal): Promise<void> {
    try {
      for (let open = this.#advanceAll(this.#candidates.values()); open.length > 0; open = this.#advanceAll(open)) {
        const ranged = open.map((candidate) => ({
          candidate,
          range: { from: this.#rangeBefore(candidate).from, to: nextStep(candidate).to },
        }));
        for (const all of Map.groupBy(ranged, ({ range }) => `${range.from} ${range.to}`).values())
          for (let at = 0; at < all.length; at += DEVICES_PER_SCAN) {
            const some = all.slice(at, at + DEVICES_PER_SCAN).map(({ candidate }) => candidate);
            await this.#examine(some, (all[at] as (typeof all)[number]).range, signal);
          }
      }
    } catch (error) {
      // A damaged file must not block a deletion.
      if (!hasCode(error, "DISK_CORRUPT")) throw error;
    }
  }

  async match(): Promise<void> {
    const { replica, pacer } = this.#parts;
    for (const { matched, ranges } of cutsOf(replica.state.schema, this.#request.command))
      for (const [at, { device, ids }] of matched.entries()) {
        if (at % DEVICES_PER_STEP === 0 && pacer.isDue) await pacer.pace();
        const steps = ranges.map(({ from, to }) => ({ from, to, ids }));
        const known = this.#candidates.get(device.path);
        if (known !== undefined) known.steps = [...known.steps, ...steps].sort((a, b) => Number(a.from - b.from));
        else
          this.#candidates.set(device.path, {
            device,
            steps,
            next: 0,
            through: undefined,
            isDecided: false,
            isEmpty: true,
            hasRows: false,
          });
      }
  }

  /** Takes the steps that need no read. Returns the candidates that need one. */
  #advanceAll(candidates: Iterable<Candidate>): readonly Candidate[] {
    const open: Candidate[] = [];
    for (const candidate of candidates) {
      while (isOpen(candidate) && !this.#mayHaveRows(candidate.device, this.#rangeBefore(candidate)))
        takeStep(candidate);
      if (isOpen(candidate)) open.push(candidate);
    }
    return open;
  }

  /** Points that the TTL hides do not count, because users do not see them. Neither do late ones before a horizon. */
  #rangeBefore({ device, steps, next, through }: Candidate): TimeRange {
    const { from, to, ids } = steps[next] as Step;
    const isLong = to < this.#request.now && to - from >= this.#request.longTicks;
    if (from === MIN_TIME || isLong) return { from, to: from - 1n };
    let first = later(this.#request.visibleFrom(device.path), through === undefined ? MIN_TIME : through + 1n);
    for (const { time, measurements } of this.#parts.replica.state.horizons.of(device.path)?.edges ?? []) {
      const affected = measurements?.filter((name) => ids.has(device.find(name)?.id ?? 0));
      if (affected === undefined || affected.length === ids.size) first = later(first, time);
    }
    return { from: first, to: from - 1n };
  }

  #mayHaveRows({ id }: Device, range: TimeRange): boolean {
    if (range.from > range.to) return false;
    const { files, flushing, state } = this.#parts.replica;
    if (files().some((file) => file.mayHave(id) && file.mayHaveTimes(range))) return true;
    return state.memtable.has(id) || flushing().some((memtable) => memtable.has(id));
  }

  /** The range includes the step, so that a device which began later gets no horizon from a file that it shares. */
  async #examine(candidates: readonly Candidate[], range: TimeRange, signal: AbortSignal): Promise<void> {
    const matched = candidates.map((candidate) => ({ device: candidate.device, ids: nextStep(candidate).ids }));
    const times = await firstPoints(this.#parts.scan, matched, range, signal);
    signal.throwIfAborted();
    for (const [at, candidate] of candidates.entries()) {
      const first = times[at];
      if (first !== undefined && first < nextStep(candidate).from) candidate.isDecided = true;
      else takeStep(candidate, first === undefined);
    }
  }

  async findVersions(): Promise<void> {
    const { replica, pacer } = this.#parts;
    let count = 0;
    for (const candidate of this.#candidates.values()) {
      if (++count % DEVICES_PER_STEP === 0 && pacer.isDue) await pacer.pace();
      this.#advanceAll([candidate]);
      this.#isGuessed ||= isOpen(candidate);
      while (isOpen(candidate)) takeStep(candidate);
      const { device, through } = candidate;
      if (through === undefined || candidate.isEmpty) continue;
      const range = { from: (candidate.steps[0] as Step).from, to: through };
      for (const file of replica.files())
        if (file.mayHave(device.id) && file.mayHaveTimes(range))
          this.#note(candidate, file.record.order, maxTimeOf(file));
      for (const memtable of [...replica.flushing(), replica.state.memtable])
        for (const { index, base, first, last } of memtable.sourcesOf(device.id))
          if (base + BigInt(first) <= range.to && base + BigInt(last) >= range.from)
            this.#note(candidate, index, base + BigInt(last));
    }
    this.#version = await this.#versionByMarks();
  }

  /**
   * A source has the version of its newest row, which may not be a removed one. The marks tell that now, but may be lost
   * before the readers have saved a later position.
   */
  async #versionByMarks(): Promise<number> {
    const { replica, pacer } = this.#parts;
    const { marks, schema } = replica.state;
    let version = marks.coversAfter;
    const newer = version < this.#version ? marks.between(version, this.#version, this.#newest) : undefined;
    if (newer === undefined) return this.#version;
    for (let mark = 0; mark < newer.count; mark++) {
      if (mark % DEVICES_PER_STEP === 0 && pacer.isDue) await pacer.pace();
      const through = this.#candidates.get(schema.table.device(newer.deviceIdAt(mark))?.path ?? "")?.through;
      if (through !== undefined && newer.fromAt(mark) <= through) version = Math.max(version, newer.lastIndexAt(mark));
    }
    return Math.min(version, this.#version);
  }

  #note(candidate: Candidate, version: number, lastTime: bigint): void {
    candidate.hasRows = true;
    this.#version = Math.max(this.#version, version);
    this.#newest = later(this.#newest, earlier(lastTime, candidate.through as bigint));
  }

  result(): Removal | undefined {
    for (const [path, { from, to }] of this.#written) {
      const candidate = this.#candidates.get(path);
      if (candidate?.through !== undefined && from <= candidate.through)
        this.#note(candidate, Number.MAX_SAFE_INTEGER, to);
    }
    // One point with a wrong time must not put the horizon into the future.
    const newest = earlier(this.#newest, this.#request.now);
    const groups = new Map<string, { readonly ids: number[]; readonly through: bigint; readonly horizon: bigint }>();
    let last: Candidate | undefined;
    let runs: number[] | undefined;
    for (const candidate of Array.from(this.#candidates.values()).sort((a, b) => a.device.id - b.device.id)) {
      const { device, through, hasRows } = candidate;
      // A run also spans the devices that the command does not match, so that there are few.
      const isSameRun = last !== undefined && last.through === through && last.hasRows === hasRows;
      last = candidate;
      if (through === undefined) continue;
      if (isSameRun && runs !== undefined) {
        runs[runs.length - 1] = device.id + 1;
        continue;
      }
      const key = `${through} ${hasRows}`;
      const group = groups.get(key) ?? {
        ids: [],
        through,
        horizon: hasRows ? earlier(through, newest) + 1n : MIN_TIME,
      };
      groups.set(key, group);
      runs = group.ids;
      runs.push(device.id, device.id + 1);
    }
    if (groups.size === 0) return undefined;
    return { trimmed: Array.from(groups.values()), version: this.#version, isGuessed: this.#isGuessed };
  }
}

function isOpen({ steps, next, isDecided }: Candidate): boolean {
  return !isDecided && next < steps.length;
}

function nextStep({ steps, next }: Candidate): Step {
  return steps[next] as Step;
}

function takeStep(candidate: Candidate, isEmpty = false): void {
  candidate.isEmpty &&= isEmpty;
  const { to } = candidate.steps[candidate.next++] as Step;
  candidate.through = later(to, candidate.through ?? to);
}

function cutsOf(schema: Schema, command: Command): readonly Cut[] {
  const allOf = (matched: readonly Match[]): Cut[] => [{ matched, ranges: [ALL_TIMES] }];
  switch (command.kind) {
    case "deleteData": {
      const { times } = command;
      // Rows that were chosen by their values are no trim, wherever they are.
      if (times?.kind === "rows") return [];
      const ranges = times === undefined ? [command] : decodeRanges(times.ranges);
      return ranges.length === 0 ? [] : [{ matched: matchChosen(schema, command), ranges }];
    }
    case "import":
      return command.items.flatMap((item) =>
        item.kind === "deletion"
          ? { matched: matchItem(schema, item), ranges: [item.dropsSeries ? ALL_TIMES : item] }
          : [],
      );
    case "expireData":
      return [{ matched: matchDevices(schema, command.devices), ranges: [{ from: MIN_TIME, to: command.to }] }];
    case "expireDevices":
      return allOf(matchDevices(schema, command.devices));
    case "deleteSeries":
      return allOf(matchChosen(schema, command));
    case "deactivateTemplate":
      return allOf(matchTemplate(schema, command));
    case "dropStorageGroup":
      return allOf(matchStorageGroup(schema, command.storageGroup));
    default:
      return [];
  }
}

/** A damaged file may contain points of any time. */
function maxTimeOf(file: DataFile): bigint {
  return file.isDamaged ? MAX_TIME : file.maxTime;
}
