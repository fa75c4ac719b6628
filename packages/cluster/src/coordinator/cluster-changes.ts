import type { Clock, PathPattern, RequestId } from "@ringtide/common";
import type { ChangedDeletion, ChangedDevice, Gap, Horizon, LogPosition } from "@ringtide/engine";
import type { StoredGroup } from "../base/members.ts";
import { type ChangeReader, logPositionIn, type Position, START_POSITION, withLogPosition } from "../base/position.ts";
import {
  type ChangesPage,
  type ChangesPageRequest,
  changesPage,
  type HorizonsPage,
  type HorizonsPageRequest,
  horizonsPage,
} from "./change-pages.ts";
import type { DataRouter } from "./data-router.ts";
import type { LeaderRead, LeaderReadOptions, LeaderReads } from "./leader-reads.ts";

export interface ChangesRequest {
  /** An older position may be used again at any time. */
  readonly position: Position;
  /** They match the series at or below them, like those of a deletion. */
  readonly patterns: readonly PathPattern[];
  /** Leaves out the spans that begin later. */
  readonly maxTime?: bigint | undefined;
  /** Leaves out the deletions and the gaps. */
  readonly onlySpans?: boolean | undefined;
}

export interface Changes {
  /** They cover all writes since the position, and possibly more. A device is listed once. */
  readonly devices: readonly ChangedDevice[];
  /** Those of one device are in log order. */
  readonly deletions: readonly ChangedDeletion[];
  readonly gaps: readonly Gap[];
  /** The position for the next call. Rows that are read from now on reflect all changes up to it. */
  readonly position: Position;
}

interface GroupChanges extends Omit<Changes, "position"> {
  readonly group: StoredGroup;
  readonly end: LogPosition;
}

interface ClusterChangesParts {
  readonly clock: Clock;
  readonly leaderReads: LeaderReads;
  readonly data: Pick<DataRouter, "delete">;
}

/**
 * Reads the changes of the whole cluster at `strong`; see docs/internals/changes.md. Every read requires the feature
 * `changesSince`.
 */
export class ClusterChanges {
  readonly #parts: ClusterChangesParts;
  readonly #now: LeaderRead<null, LogPosition>;
  readonly #changes: LeaderRead<ChangesPageRequest, ChangesPage>;
  readonly #horizons: LeaderRead<HorizonsPageRequest, HorizonsPage>;
  readonly #readerLists: (() => readonly ChangeReader[])[] = [];

  constructor(parts: ClusterChangesParts) {
    const { leaderReads, clock } = parts;
    this.#parts = parts;
    this.#now = leaderReads.define("position", async ({ storage }) => storage.changes.now());
    this.#changes = leaderReads.define("changes", ({ storage }, request, signal) =>
      changesPage(storage.changes, request, clock, signal),
    );
    this.#horizons = leaderReads.define("horizons", ({ storage }, request) => horizonsPage(storage.changes, request));
  }

  /** Returns a position after all acknowledged writes. */
  async now(how: LeaderReadOptions): Promise<Position> {
    const ask = async (group: StoredGroup) => ({ group, end: await this.#now(group, null, how) });
    return positionOf(await this.#parts.leaderReads.inEveryGroup(how, ask));
  }

  async since(request: ChangesRequest, how: LeaderReadOptions): Promise<Changes> {
    const all = await this.#parts.leaderReads.inEveryGroup(how, (group) => this.#sinceIn(group, request, how));
    return {
      devices: all.flatMap(({ devices }) => devices),
      deletions: all.flatMap(({ deletions }) => deletions),
      gaps: all.flatMap(({ gaps }) => gaps),
      position: positionOf(all),
    };
  }

  async #sinceIn(group: StoredGroup, request: ChangesRequest, how: LeaderReadOptions): Promise<GroupChanges> {
    const asked = {
      since: logPositionIn(request.position, group.slots),
      patterns: request.patterns.map(({ loggedText }) => loggedText),
      maxTime: request.maxTime?.toString(),
      onlySpans: request.onlySpans === true,
    };
    const devices: ChangedDevice[] = [];
    const deletions: ChangedDeletion[] = [];
    for (let next: ChangesPageRequest["next"]; ; ) {
      const page = await this.#changes(group, { ...asked, next }, how);
      const { end, cursor } = page;
      for (const one of page.deletions) if (one.devices.length > 0) deletions.push({ ...one, ...rangeOf(one) });
      for (const [device, isExact, spans] of page.devices)
        devices.push({ device, isExact, spans: spans.map(([from, to]) => rangeOf({ from, to })) });
      if (cursor === undefined)
        return { group, end, devices, deletions, gaps: page.gaps.map((gap) => ({ ...gap, ...rangeOf(gap) })) };
      next = { end, cursor };
    }
  }

  /** Returns the horizons of the matching series, or only those after a time. Call it after reading the rows. */
  async horizons(
    patterns: readonly PathPattern[],
    how: LeaderReadOptions,
    after?: bigint,
  ): Promise<readonly Horizon[]> {
    const asked = { patterns: patterns.map(({ loggedText }) => loggedText), after: after?.toString() };
    const all = await this.#parts.leaderReads.inEveryGroup(how, async (group) => {
      const horizons: Horizon[] = [];
      for (let isLast = false; !isLast; ) {
        const page = await this.#horizons(group, { ...asked, afterPath: horizons.at(-1)?.path ?? "" }, how);
        for (const [path, time, isDatabase, hidesPathTags] of page.horizons)
          horizons.push({
            path,
            time: BigInt(time),
            ...(isDatabase && { isDatabase }),
            ...(hidesPathTags && { hidesPathTags }),
          });
        isLast = page.isLast;
      }
      return horizons;
    });
    return all.flat();
  }

  /** Sends an empty write to every group. From then on, they refuse the requests that it acknowledges. */
  async fence(request: RequestId): Promise<void> {
    await this.#parts.data.delete({ kind: "points", patterns: [], from: 0n, to: 0n }, request);
  }

  /** Every node must add the same readers, which it derives from the meta state. `list` is called every second. */
  addReaders(list: () => readonly ChangeReader[]): void {
    this.#readerLists.push(list);
  }

  get readers(): readonly ChangeReader[] {
    return this.#readerLists.flatMap((list) => list());
  }
}

function positionOf(ends: readonly Pick<GroupChanges, "group" | "end">[]): Position {
  return ends.reduce((position, { group, end }) => withLogPosition(position, group.slots, end), START_POSITION);
}

function rangeOf({ from, to }: { readonly from: string; readonly to: string }): { from: bigint; to: bigint } {
  return { from: BigInt(from), to: BigInt(to) };
}
