/*
 * Narrows a read down to the blocks that it must decode. A cluster is a group of sources that overlap in time, so no
 * other source has a row in its time range. The search starts with the summaries of whole files, and goes into detail
 * only where a cluster cannot be decided as a whole.
 */

import { DecodedSource } from "../sources/decoded-source.ts";
import { partsBetweenGaps, type SpanningSource, spanningSources } from "../sources/gaps.ts";
import { clustersOf, decodedBytesOf } from "../sources/merge.ts";
import { columnsOfWanted, type Source } from "../sources/source.ts";
import { type DeviceRead, loadColumns } from "./device-read.ts";
import { type EraSources, hasSeriesOf, narrowed } from "./eras.ts";

/** Returns what is left to read of a cluster, or undefined if it cannot be decided as a whole. */
export type ClusterTest = (cluster: EraSources) => readonly EraSources[] | Promise<readonly EraSources[]> | undefined;

/** A source is divided only if that may spare reading this many times its own rows. */
const MIN_GAIN = 2;
/** The parts of divided sources stay decoded until the device has been read. */
const MAX_DIVIDED_BYTES = 16 * 1024 * 1024;

/** Returns the clusters that `decide` leaves to read, in time order. They have no summaries. */
export async function clustersToRead(read: DeviceRead, era: EraSources, decide: ClusterTest): Promise<EraSources[]> {
  const { pacer, request } = read;
  const budget = { bytes: MAX_DIVIDED_BYTES };
  const toRead: EraSources[] = [];
  const pending = clustersIn(era).reverse();
  for (let cluster = pending.pop(); cluster !== undefined; cluster = pending.pop()) {
    if (pacer.isDue) await pacer.pace();
    request.signal.throwIfAborted();
    const left = decide(cluster);
    if (left !== undefined) {
      toRead.push(...(left instanceof Promise ? await left : left));
      continue;
    }
    const spanning = spanningSources(cluster.sources, MIN_GAIN);
    const divided = spanning.length === 0 ? undefined : await divideAtGaps(read, cluster.sources, spanning, budget);
    const sources = divided ?? expandLongest(cluster.sources);
    if (sources === undefined) {
      toRead.push(cluster);
      continue;
    }
    const finer = narrowed({ ...cluster, sources: sources.filter(hasSeriesOf(read.device.wanted)) });
    for (const next of clustersIn(finer).reverse()) pending.push(next);
  }
  return toRead;
}

/** The clusters are in time order, and the sources of each keep the order of their versions. */
function clustersIn(era: EraSources): EraSources[] {
  if (era.sources.length === 1) return [era];
  const { base, from, to } = era;
  const spans = era.sources.map((source, version) => ({ source, version, first: source.first, last: source.last }));
  return clustersOf(spans).map((cluster) => ({
    base,
    from,
    to,
    sources: cluster.sort((a, b) => a.version - b.version).map(({ source }) => source),
  }));
}

/** Replaces spanning sources by their parts. Returns undefined if none has a gap. */
async function divideAtGaps(
  read: DeviceRead,
  sources: readonly Source[],
  spanning: readonly SpanningSource[],
  budget: { bytes: number },
): Promise<readonly Source[] | undefined> {
  const { wanted } = read.device;
  const divided = new Map<Source, readonly Source[]>();
  for (const one of spanning) {
    const { source } = one;
    const bytes = decodedBytesOf(source, wanted);
    const parts = bytes > budget.bytes ? [] : await partsBetweenGaps(one);
    if (parts.length < 2) continue;
    budget.bytes -= bytes;
    const columns = Array.from(new Set(columnsOfWanted(source, wanted)));
    const seriesIds = columns.map((column) => source.seriesIds[column] as number);
    const batch = await loadColumns(read, source, columns);
    divided.set(
      source,
      parts.map(({ from, to }) => new DecodedSource(source.index, seriesIds, { batch, from, to })),
    );
  }
  return divided.size === 0 ? undefined : sources.flatMap((source) => divided.get(source) ?? source);
}

/**
 * Replaces the longest summaries by their parts. The others may be usable once a spanning block has been found and
 * divided. Returns undefined if there is no summary.
 */
function expandLongest(sources: readonly Source[]): readonly Source[] | undefined {
  let longest = -1;
  for (const { parts, first, last } of sources) if (parts !== undefined) longest = Math.max(longest, last - first);
  if (longest < 0) return undefined;
  return sources.flatMap((source) => (2 * (source.last - source.first) >= longest && source.parts?.()) || source);
}
