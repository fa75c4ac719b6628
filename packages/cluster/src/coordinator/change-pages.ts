/* The pages in which the leader of a data group sends its changes and horizons. They are JSON, so times are texts. */

import { type Clock, PathPattern } from "@ringtide/common";
import type { ChangedDeletion, Gap, LogPosition, ReplicaChanges } from "@ringtide/engine";

type Sent<Range> = Omit<Range, "from" | "to"> & { readonly from: string; readonly to: string };

/** Deletions come first, then spans, and the gaps with the last page. */
type Cursor =
  /** The first `skipped` devices of the deletions at `index` have been sent. */
  | { readonly kind: "deletions"; readonly index: number; readonly skipped: number }
  | { readonly kind: "spans"; readonly fromId: number };

export interface ChangesPageRequest {
  readonly since: LogPosition;
  /** The output of `loggedText`. */
  readonly patterns: readonly string[];
  readonly maxTime: string | undefined;
  readonly onlySpans: boolean;
  /** From the previous page. */
  readonly next: { readonly end: LogPosition; readonly cursor: Cursor } | undefined;
}

export interface ChangesPage {
  readonly end: LogPosition;
  readonly deletions: Sent<ChangedDeletion>[];
  readonly devices: (readonly [device: string, isExact: boolean, spans: readonly (readonly [string, string])[]])[];
  readonly gaps: Sent<Gap>[];
  /** Undefined on the last page. */
  readonly cursor: Cursor | undefined;
}

export interface HorizonsPageRequest {
  readonly patterns: readonly string[];
  readonly after: string | undefined;
  /** The last path of the previous page, or "". */
  readonly afterPath: string;
}

export interface HorizonsPage {
  readonly horizons: readonly (readonly [path: string, time: string, isDatabase: boolean, hidesPathTags: boolean])[];
  readonly isLast: boolean;
}

const PAGE_CHARACTERS = 1024 * 1024;
/** A page that has to read the indexes of files ends after this long. */
const PAGE_MS = 2000;
const TIME_CHARACTERS = 24;

export async function changesPage(
  changes: ReplicaChanges,
  request: ChangesPageRequest,
  clock: Clock,
  signal: AbortSignal,
): Promise<ChangesPage> {
  const { since, onlySpans, next } = request;
  const end = next?.end ?? changes.now();
  const after = changes.indexOf(since);
  const patterns = request.patterns.map((text) => PathPattern.fromLog(text));
  const page: ChangesPage = { end, deletions: [], devices: [], gaps: [], cursor: undefined };
  const endMs = clock.monotonicMs() + PAGE_MS;
  let characters = 0;
  const isFull = (): boolean => characters > PAGE_CHARACTERS || (characters > 0 && clock.monotonicMs() > endMs);
  const start: Cursor = next?.cursor ?? { kind: "deletions", index: after + 1, skipped: 0 };
  if (start.kind === "deletions" && !onlySpans) {
    let place = { index: 0, skipped: 0 };
    for await (const deletion of changes.deletions(start.index - 1, end.index, patterns)) {
      if (deletion.index !== place.index) place = { index: deletion.index, skipped: 0 };
      const devices: ChangedDeletion["devices"][number][] = [];
      page.deletions.push(sent({ ...deletion, devices }));
      for (const device of deletion.devices) {
        if (isFull()) return { ...page, cursor: { kind: "deletions", ...place } };
        if (place.skipped++ < start.skipped && place.index === start.index) continue;
        devices.push(device);
        characters += device.measurements.reduce((sum, name) => sum + name.length + 3, device.path.length + 32);
      }
    }
  }
  const fromId = start.kind === "spans" ? start.fromId : 0;
  const maxTime = request.maxTime === undefined ? undefined : BigInt(request.maxTime);
  for await (const one of changes.spans({ after, upTo: end.index, patterns, maxTime, fromId, signal })) {
    if (isFull()) return { ...page, cursor: { kind: "spans", fromId: one.id } };
    page.devices.push([one.device, one.isExact, one.spans.map(({ from, to }) => [String(from), String(to)])]);
    characters += one.device.length + 2 * TIME_CHARACTERS * one.spans.length;
  }
  return onlySpans ? page : { ...page, gaps: (await changes.gaps(since, patterns)).map(sent) };
}

export async function horizonsPage(changes: ReplicaChanges, request: HorizonsPageRequest): Promise<HorizonsPage> {
  const patterns = request.patterns.map((text) => PathPattern.fromLog(text));
  const all = await changes.horizons(patterns, request.after === undefined ? undefined : BigInt(request.after));
  const horizons: HorizonsPage["horizons"][number][] = [];
  let characters = 0;
  for (const { path, time, isDatabase, hidesPathTags } of all) {
    if (path <= request.afterPath) continue;
    // A device may have the path of its database.
    if (characters > PAGE_CHARACTERS && path !== horizons.at(-1)?.[0]) return { horizons, isLast: false };
    horizons.push([path, String(time), isDatabase === true, hidesPathTags === true]);
    characters += path.length + TIME_CHARACTERS;
  }
  return { horizons, isLast: true };
}

function sent<Range extends { readonly from: bigint; readonly to: bigint }>(range: Range): Sent<Range> {
  return { ...range, from: String(range.from), to: String(range.to) };
}
