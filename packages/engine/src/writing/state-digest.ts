import { ByteWriter, type Pacer, RingtideError, utf8Bytes } from "@ringtide/common";
import { createDigest, type Digest, digestOf } from "@ringtide/tsfile";
import type { DigestVersion } from "../api.ts";
import { encodeFeed } from "../feeds/feed.ts";
import { encodeOriginNote } from "../feeds/origins.ts";
import type { Captured, EncodedRequests } from "../memory/state.ts";
import { positionsInOrder } from "../scanning/device-queue.ts";
import type { Deletion } from "../sources/source.ts";
import { encodeHistory, encodeHorizon, type HistoryChanges } from "../store/change-records.ts";
import {
  type DeviceChange,
  encodeCompaction,
  encodeDeletion,
  encodeDevice,
  encodeFile,
  type FileRecord,
} from "../store/records.ts";

export const NEWEST_DIGEST_VERSION: DigestVersion = 1;

/** Throws FORMAT_UNKNOWN for a version that only newer releases support. */
export function knownDigestVersion(version: number): DigestVersion {
  if (version === 0 || version === 1) return version;
  throw new RingtideError("FORMAT_UNKNOWN", `unknown state digest version ${version}: update this node`);
}

/** The changes that a FLUSH covers, and the file that was written for it. */
interface Change {
  readonly index: number;
  readonly groupState: Uint8Array;
  readonly captured: Captured;
  readonly file: FileRecord | undefined;
}

const PART_BYTES = 64 * 1024;
const GONE = new Uint8Array(0);

/**
 * Computes the next state digest in the chain: a digest of the previous one and of everything that the log has changed
 * since the last checkpoint. Replicas with the same checkpoint but different digests have diverged.
 *
 * It must depend only on the log. Deletions are therefore digested as applied, because the time when a replica drops
 * them depends on its compactions. Compaction outputs are omitted, because a file name identifies one content.
 */
export async function nextStateDigest(previous: string, change: Change, pacer: Pacer): Promise<string> {
  const digest = await createDigest();
  const parts = new DigestParts(digest, pacer);
  const { index, groupState, captured, file } = change;
  const { nextIds, encoderVersion, devices, addedDeletions, compactions, feeds } = captured;
  // Sort, because the in-memory order changes after a restart.
  const ownFeeds = Array.from(feeds.feeds).sort(([a], [b]) => a - b);
  const origins = captured.origins.toSorted((a, b) => a.feed - b.feed || a.group - b.group);
  parts.next.text(previous).u53(index).bytes(groupState);
  parts.next.u8(encoderVersion).u53(nextIds.device).u53(nextIds.series);
  parts.next.bytes(file === undefined ? GONE : encodeFile(file));
  parts.next.u32(devices.length);
  for (const at of await positionsInOrder(new Float64Array(devices.map(({ id }) => id)), pacer)) {
    const device = devices[at] as DeviceChange;
    parts.next.u53(device.id).bytes("isGone" in device ? GONE : encodeDevice(device));
    await parts.passed();
  }
  parts.next.u32(addedDeletions.length);
  for (const one of await byEntryAndDevice(addedDeletions, pacer)) {
    const { deviceId, nth = 0 } = one;
    parts.next.u53(one.index).u53(deviceId).u53(nth).bytes(encodeDeletion(one));
    await parts.passed();
  }
  parts.next.u32(compactions.length);
  for (const one of compactions) parts.next.u53(one.index).bytes(encodeCompaction(one));
  parts.next.u32(captured.replacements.length);
  for (const { index: at, file: old, by } of captured.replacements)
    parts.next
      .u53(at)
      .u53(old.index)
      .text(old.digest)
      .text(by?.digest ?? "");
  parts.next.u32(feeds.feeds.size).u32(feeds.kept.length).u32(feeds.forgotten.length).u32(origins.length);
  for (const [id, feed] of ownFeeds) parts.next.u53(id).bytes(feed === undefined ? GONE : encodeFeed(feed));
  for (const kept of feeds.kept) {
    parts.next.u53(kept.index).bytes(kept.encoded);
    await parts.passed();
  }
  for (const forgotten of feeds.forgotten) parts.next.u53(forgotten.index);
  for (const { feed, group, note } of origins)
    parts.next
      .u53(feed)
      .u53(group)
      .bytes(note === undefined ? GONE : encodeOriginNote(note));
  await digestHistory(parts, captured.history);
  parts.end();
  digestRequests(digest, captured.requests);
  return digest.hex();
}

/** Adds nothing without changes, so that earlier releases compute the same digest. */
async function digestHistory(parts: DigestParts, { history, horizons }: HistoryChanges): Promise<void> {
  if (history !== undefined) parts.next.bytes(encodeHistory(history));
  for (const [[id, isDatabase], record] of horizons) {
    parts.next
      .u53(id)
      .u8(isDatabase)
      .bytes(record === undefined ? GONE : encodeHorizon(record));
    await parts.passed();
  }
}

/** Sorts the deletions of each log entry by device. They must be in log order. */
async function byEntryAndDevice(deletions: readonly Deletion[], pacer: Pacer): Promise<readonly Deletion[]> {
  const sorted: Deletion[] = [];
  while (sorted.length < deletions.length) {
    const start = sorted.length;
    const { index } = deletions[start] as Deletion;
    const ids: number[] = [];
    for (let one = deletions[start]; one?.index === index; one = deletions[start + ids.length]) ids.push(one.deviceId);
    for (const at of await positionsInOrder(new Float64Array(ids), pacer))
      sorted.push(deletions[start + at] as Deletion);
  }
  return sorted;
}

/**
 * Returns the digest of a replica that had already compacted a file when its loss was accepted, and so has rows that
 * the others do not. If the others are the majority, it receives their state.
 *
 * Do not reword the string below: it is hashed, and all releases must compute the same digest.
 */
export function digestWithout(digest: string): Promise<string> {
  return digestOfText(`${digest} without a replaced file`);
}

/** Returns a digest that no replica with another `salt` has. */
export function invalidDigest(digest: string, salt: number): Promise<string> {
  return digestOfText(`${digest} invalidated by ${salt}`);
}

async function digestOfText(text: string): Promise<string> {
  return (await digestOf(utf8Bytes(text))).toString(16).padStart(16, "0");
}

/** Batches small records, because each digest update has a fixed cost. */
export class DigestParts {
  readonly #digest: Digest;
  readonly #pacer: Pacer;
  next = new ByteWriter(PART_BYTES);

  constructor(digest: Digest, pacer: Pacer) {
    this.#digest = digest;
    this.#pacer = pacer;
  }

  async passed(): Promise<void> {
    if (this.next.length < PART_BYTES) return;
    this.end();
    await this.#pacer.pace();
  }

  end(): void {
    this.#digest.update(this.next.view());
    this.next = new ByteWriter(PART_BYTES);
  }
}

/** Digests the request table without its error messages, which releases may word differently. */
export function digestRequests(digest: Digest, { bytes, texts }: EncodedRequests): void {
  let at = 0;
  for (const { from, to } of texts) {
    digest.update(bytes.subarray(at, from));
    at = to;
  }
  digest.update(bytes.subarray(at));
}
