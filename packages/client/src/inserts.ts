import { RingtideError } from "@ringtide/common";
import {
  type DeviceBlock,
  errorFromWire,
  type Init,
  type OpenSessionResponse,
  type RawTablet as RawMessage,
} from "@ringtide/proto";
import {
  encodePlainRows,
  fitsPlain,
  type LargeText,
  longestText,
  type PlainRow,
  writeTooLarge,
} from "@ringtide/tsfile";
import type { NodeLink } from "./node-link.ts";
import { LeaderHints } from "./nodes.ts";
import { RawTablet } from "./raw-tablet.ts";
import { type Attempt, type RetryPolicy, withRetries } from "./retries.ts";
import type { Sequences } from "./sequences.ts";
import { Tablet, type TabletInput, tabletFor } from "./tablet.ts";
import { type Precision, precisionOf } from "./time.ts";
import { Window } from "./window.ts";

/** Rows of one device: a tablet, or the input of `tabletFromArrays`. */
export type Insertable = Tablet | RawTablet | TabletInput;

export interface Inserted {
  /** Number of rows written. */
  readonly affected: number;
  /** Number of written rows that were already older than their TTL, so queries do not return them. Absent if 0. */
  readonly expired?: number;
}

const MAX_HINTS = 100_000;

interface Content {
  readonly blocks: readonly DeviceBlock[];
  readonly raw: readonly Init<RawMessage>[];
}

/** The part of an insert that all its attempts share. */
interface Insertion {
  readonly tablets: readonly (Tablet | RawTablet)[];
  /** The rows of `tablets` unencoded, for nodes that accept that form. Undefined if they must be sent as blocks. */
  readonly plainRows: Uint8Array | undefined;
  readonly sequence: number;
  readonly sizeBytes: number;
  /** The first device. The insert is sent to the leader of its group. */
  readonly device: string;
  readonly signal: AbortSignal | undefined;
  readonly aligned: boolean;
}

/** Sends the inserts of a session. See `Session.insert`. */
export class Inserts {
  readonly #session: number;
  readonly #sequences: Sequences;
  readonly #cluster: OpenSessionResponse;
  readonly #hints = new LeaderHints(MAX_HINTS);
  readonly #window: Window;
  /** The highest count of widenings that a node has reported. */
  widenings = 0;

  constructor(session: number, sequences: Sequences, cluster: OpenSessionResponse) {
    this.#session = session;
    this.#sequences = sequences;
    this.#cluster = cluster;
    this.#window = new Window(cluster.insertWindowRequests, cluster.insertWindowBytes);
  }

  async insert(given: readonly Insertable[], policy: RetryPolicy, aligned: boolean): Promise<Inserted> {
    const { precision, maxWriteBytes, takesPlainRows } = this.#cluster;
    const tablets = given.map((rows) => encoded(rows, precisionOf(precision)));
    const device = tablets[0]?.device;
    if (device === undefined) return { affected: 0 };
    const plainRows = takesPlainRows ? plainRowsOf(tablets, maxWriteBytes) : undefined;
    const sizeBytes = plainRows?.length ?? tablets.reduce((sum, tablet) => sum + tablet.sizeBytes, 0);
    if (sizeBytes > maxWriteBytes) throw writeTooLarge(sizeBytes, maxWriteBytes, longestTextOf(contentOf(tablets)));
    await this.#window.enter(sizeBytes);
    const sequence = this.#sequences.next();
    const insertion = { tablets, plainRows, sequence, sizeBytes, device, signal: policy.signal, aligned };
    try {
      return await withRetries(policy, {
        preferred: () => this.#hints.get(device),
        attempt: (link, retry) => this.#attempt(link, insertion, retry),
        failed: (link) => {
          if (this.#hints.get(device) === link.address) this.#hints.forget(device);
        },
        hasEffect: true,
        mayOverlap: true,
      });
    } finally {
      this.#sequences.answered(sequence);
      this.#window.leave(sizeBytes);
    }
  }

  #attempt(link: NodeLink, insertion: Insertion, retry: boolean): Attempt<Inserted> {
    const { tablets, sequence, sizeBytes, device, signal, aligned } = insertion;
    const { acknowledged } = this.#sequences;
    const plainRows = link.takesPlainRows ? insertion.plainRows : undefined;
    const { blocks, raw } = contentOf(plainRows === undefined ? tablets : []);
    const request = { session: this.#session, sequence, acknowledged, retry, blocks, raw, plainRows, aligned };
    const stream = link.insertStream();
    const response = stream
      .send(sequence, request, sizeBytes, signal)
      .then(({ redirect, error, affected, expired, widenings }) => {
        if (redirect !== null && redirect.address !== link.address) this.#hints.set(device, redirect.address);
        if (error !== null) throw errorFromWire(error);
        this.widenings = Math.max(this.widenings, widenings);
        return expired > 0 ? { affected, expired } : { affected };
      });
    return { response, cancel: (reason) => stream.cancel(sequence, reason) };
  }
}

/** Serializes the tablets as unencoded single rows. Returns undefined if any of them needs a block. */
function plainRowsOf(tablets: readonly (Tablet | RawTablet)[], maxWriteBytes: number): Uint8Array | undefined {
  const rows: PlainRow[] = [];
  for (const tablet of tablets) {
    if (tablet instanceof RawTablet || tablet.plainRow === undefined) return undefined;
    rows.push(tablet.plainRow);
  }
  return fitsPlain(rows, maxWriteBytes) ? encodePlainRows(rows) : undefined;
}

/** JavaScript callers may pass anything. Input without rows must fail, not count as an empty insert. */
function encoded(rows: Insertable, precision: Precision): Tablet | RawTablet {
  if (!(rows instanceof Tablet || rows instanceof RawTablet)) return tabletFor(rows, precision);
  if (rows.precision === undefined || rows.precision === precision) return rows;
  throw new RingtideError(
    "TIME_OUT_OF_RANGE",
    `tablet of ${rows.device}: its times were converted to ${rows.precision}, but the cluster uses ${precision}; create it with precision: session.cluster.precision`,
  );
}

function contentOf(tablets: readonly (Tablet | RawTablet)[]): Content {
  const blocks: DeviceBlock[] = [];
  const raw: Init<RawMessage>[] = [];
  for (const tablet of tablets) {
    if (tablet instanceof RawTablet) raw.push(tablet.message);
    else
      for (const block of tablet.blocks)
        blocks.push({ device: tablet.device, measurements: tablet.measurements, block, meanings: tablet.meanings });
  }
  return { blocks, raw };
}

/** Finds the longest string of an insert, which is the likely cause if the insert is too large. */
function longestTextOf({ blocks, raw }: Content): LargeText | undefined {
  let longest = longestText(blocks);
  for (const { device, columns = [] } of raw)
    for (const { name, texts = [] } of columns)
      for (const { length } of texts)
        if (length > (longest?.sizeBytes ?? 0)) longest = { series: `${device}.${name}`, sizeBytes: length };
  return longest;
}
