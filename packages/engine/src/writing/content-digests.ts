import { allEnded, asRingtideError, type Clock, type Logger, Pacer, RingtideError, sleep } from "@ringtide/common";
import { createDigest } from "@ringtide/tsfile";
import type { Content, ContentDigest } from "../api.ts";
import type { DataFile } from "../files/data-file.ts";
import type { EncodedRequests } from "../memory/state.ts";
import type { Deletion, Deletions } from "../sources/source.ts";
import { decodeCheckpoint, encodeDeletion, encodeFile } from "../store/records.ts";
import { KeyTag, type Store, type StoreEntry } from "../store/store.ts";
import type { Activities } from "./background.ts";
import type { Compactor, SettledFiles } from "./compactor.ts";
import { coveredAmong } from "./covered.ts";
import { DigestParts, digestRequests } from "./state-digest.ts";

interface ContentDigestsOptions {
  readonly store: Store;
  readonly deletions: Deletions;
  readonly compactor: Pick<Compactor, "settledFiles">;
  readonly activities: Activities;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The number of digests to keep. Replicas that compare their content are rarely further apart. */
const KEPT = 4;
/** Each digest in progress pins the records of its checkpoint. */
const MOST_AT_ONCE = 2;

/** The digest may cover a million devices, so after each time slice it sleeps for REST times as long. */
const STRETCH_MS = 2;
const REST = 15;
/** Caps the sleep, because a slice may include time spent waiting for the disk. */
const LONGEST_REST_MS = 60;

/** Records that depend on nothing but the log, as they are stored. */
const RECORDS: readonly number[] = [
  KeyTag.groupState,
  KeyTag.ownership,
  KeyTag.feed,
  KeyTag.keptDeletion,
  KeyTag.origin,
  KeyTag.history,
  KeyTag.horizon,
];

/**
 * Computes digests of a replica's entire content at a checkpoint, in the background. Replicas at the same checkpoint
 * have the same content once these differences are removed:
 *
 * - Each replica compacts at its own time. The digest uses the files after all compactions that the checkpoint made
 *   durable, and before any later one.
 * - When a replica drops a deletion depends on its compactions and its release. The digest includes only deletions that
 *   these files still need and that no other deletion covers.
 * - Releases may word errors differently. The digest skips the messages in the request table.
 */
export class ContentDigests {
  readonly #options: ContentDigestsOptions;
  #list: readonly ContentDigest[] = [];

  constructor(options: ContentDigestsOptions) {
    this.#options = options;
  }

  get list(): readonly ContentDigest[] {
    return this.#list;
  }

  /** Call it in the event loop turn in which a checkpoint became durable, after its compactions were queued. */
  begin(index: number, requests: EncodedRequests): void {
    const { store, deletions, compactor, activities, logger } = this.#options;
    if (activities.signal.aborted || this.#list.filter(({ content }) => content === undefined).length >= MOST_AT_ONCE)
      return;
    const moment = { index, requests, entries: store.entries(), deletions: deletions.all() };
    const files = compactor.settledFiles();
    this.#list = [...this.#list, { index, content: undefined }].slice(-KEPT);
    activities
      .run(() => this.#digest(moment, files))
      .then(
        (content) => {
          this.#list = this.#list.map((one) => (one.index === index ? { index, content } : one));
        },
        (error: unknown) => {
          this.#list = this.#list.filter((one) => one.index !== index);
          if (activities.signal.aborted) return;
          const { code, message } = asRingtideError(error);
          logger.warn("failed to compute the content digest of a replica", { index, code, reason: message });
        },
      );
  }

  async #digest(moment: Moment, files: Promise<SettledFiles>): Promise<Content> {
    const stored = digestStored(moment, this.#pacer());
    const rest = digestFiles(moment, files, this.#pacer());
    await allEnded([stored, rest]);
    return { ...(await stored), ...(await rest) };
  }

  #pacer(): Pacer {
    const { clock, activities } = this.#options;
    return new Pacer(clock, STRETCH_MS, (workedMs) =>
      sleep(clock, Math.min(workedMs * REST, LONGEST_REST_MS), activities.signal),
    );
  }
}

/** The state of a replica at a checkpoint. */
interface Moment {
  readonly index: number;
  readonly requests: EncodedRequests;
  readonly entries: AsyncIterable<StoreEntry>;
  readonly deletions: readonly Deletion[];
}

async function digestStored({ entries, requests }: Moment, pacer: Pacer): Promise<Pick<Content, "schema" | "records">> {
  const [schema, records] = [await createDigest(), await createDigest()];
  const [ofSchema, ofRecords] = [new DigestParts(schema, pacer), new DigestParts(records, pacer)];
  for await (const [key, value] of entries) {
    const tag = key[0] as KeyTag;
    if (tag === KeyTag.checkpoint) {
      const { encoderVersion, nextDeviceId, nextSeriesId } = decodeCheckpoint(value);
      ofSchema.next.u53(nextDeviceId).u53(nextSeriesId);
      ofRecords.next.u8(encoderVersion);
    } else if (tag === KeyTag.device) ofSchema.next.bytes(key).bytes(value);
    else if (RECORDS.includes(tag)) ofRecords.next.bytes(key).bytes(value);
    await ofSchema.passed();
    await ofRecords.passed();
  }
  ofSchema.end();
  ofRecords.end();
  digestRequests(records, requests);
  return { schema: schema.hex(), records: records.hex() };
}

async function digestFiles(
  { index, deletions }: Moment,
  settled: Promise<SettledFiles>,
  pacer: Pacer,
): Promise<Pick<Content, "files" | "deletions">> {
  const { files: all, release } = await settled;
  try {
    const files = all.filter(({ record }) => record.index <= index);
    const digest = await createDigest();
    const parts = new DigestParts(digest, pacer);
    for (const { record } of files) parts.next.u53(record.index).bytes(encodeFile(record));
    parts.end();
    const ofDeletions = await digestDeletions(index, deletions, files, pacer);
    const damaged = files.find(({ isDamaged }) => isDamaged);
    if (damaged !== undefined)
      throw new RingtideError("DISK_CORRUPT", `${damaged.path} is damaged, so the deletions that it needs are unknown`);
    return { files: digest.hex(), deletions: ofDeletions };
  } finally {
    release();
  }
}

/** Digests the deletions that the files need and that no other deletion covers. */
async function digestDeletions(
  index: number,
  deletions: readonly Deletion[],
  files: readonly DataFile[],
  pacer: Pacer,
): Promise<string> {
  const digest = await createDigest();
  const byDevice = new Map<number, Deletion[]>();
  for (const one of deletions) {
    if (pacer.isDue) await pacer.pace();
    if (one.index >= index) continue;
    const known = byDevice.get(one.deviceId);
    if (known === undefined) byDevice.set(one.deviceId, [one]);
    else known.push(one);
  }
  const parts = new DigestParts(digest, pacer);
  // Sort, because the in-memory order changes after a restart.
  for (const id of Float64Array.from(byDevice.keys()).sort()) {
    const oldest = Math.min(...files.filter((file) => file.mayHave(id)).map(({ record }) => record.index));
    const needed = (byDevice.get(id) as Deletion[]).filter((one) => one.index > oldest);
    const covered = new Set(await coveredAmong(needed, [], pacer));
    for (const one of needed)
      if (!covered.has(one))
        parts.next
          .u53(one.index)
          .u53(id)
          .u53(one.nth ?? 0)
          .bytes(encodeDeletion(one));
    await parts.passed();
    if (pacer.isDue) await pacer.pace();
  }
  parts.end();
  return digest.hex();
}
