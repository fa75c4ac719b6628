import { counted, type ErrorCode, inTurns, Pacer } from "@ringtide/common";
import type { Caller, EndpointHost } from "@ringtide/session";
import type { NameCache } from "../lines/name-cache.ts";
import { expiredLines, type LossCode } from "../lines/report.ts";
import type { BatchWriter } from "../rows/batch-writer.ts";
import type { Reason } from "../rows/device-values.ts";
import { EventCounts } from "../rows/event-counts.ts";
import { ParsedRows } from "../rows/parsed-rows.ts";
import { type Skipped, WriteRequestReader } from "./write-request.ts";

const SKIPPED: readonly (readonly [how: Skipped, what: string])[] = [
  ["metadataSkipped", "metric description"],
  ["exemplarSkipped", "exemplar"],
  ["histogramSkipped", "native histogram"],
];

/** What the requests of one port share. */
export interface RemoteWriteParts {
  readonly host: EndpointHost;
  readonly cache: NameCache;
  readonly writer: BatchWriter;
}

export interface MessageOutcome {
  readonly samples: number;
  /** The samples that can be read. */
  readonly written: number;
  /** The first example of each reason for which the others were lost. */
  readonly losses: ReadonlyMap<LossCode, string>;
}

/** Writes the samples of one message, a batch at a time, so that the later of two wins. */
export class MessageWrite {
  readonly #parts: RemoteWriteParts;
  readonly #caller: Caller;
  readonly #database: string;
  readonly #losses = new Map<LossCode, string>();
  #written = 0;

  /** `database` is a path. */
  constructor(parts: RemoteWriteParts, caller: Caller, database: string) {
    this.#parts = parts;
    this.#caller = caller;
    this.#database = database;
  }

  /** Writes nothing if the encoding is invalid. After any other error, some samples may have been written. */
  async run(message: Uint8Array): Promise<MessageOutcome> {
    const { host, cache, writer } = this.#parts;
    const { cluster, sessions } = this.#caller.node;
    const refused = new EventCounts<ErrorCode>();
    const reader = new WriteRequestReader(message, {
      cache,
      database: this.#database,
      salt: cluster.metaState.formation.slotStrategy.salt,
      precision: host.config.timestampPrecision,
      refuse: (reason: Reason) => {
        refused.add(reason.code, 1, reason.message, undefined);
        this.#lose(reason);
      },
    });
    const pacer = new Pacer(host.clock, undefined, () => sessions.writeGate.yieldTurn());
    let isChecked = false;
    for (const _ of reader.steps()) {
      if (pacer.isDue) await pacer.pace();
      if (reader.batch.sizeBytes < writer.maxBatchBytes) continue;
      // Usual messages fit into one batch, and need no pass of their own for this.
      if (!isChecked) await inTurns(host.clock, new WriteRequestReader(message).steps());
      isChecked = true;
      await this.#write(reader.batch);
      reader.batch = new ParsedRows();
    }
    await this.#write(reader.batch);
    refused.report((...events) => host.protocols.refused("prometheus", ...events, "points"));
    for (const [how, what] of SKIPPED) {
      const count = reader.skipped[how];
      if (count > 0) host.protocols.adjusted("prometheus", how, count, `${counted(count, what)} for ${this.#database}`);
    }
    return { samples: reader.samples, written: this.#written, losses: this.#losses };
  }

  async #write(batch: ParsedRows): Promise<void> {
    if (batch.rows === 0) return;
    const { host, writer } = this.#parts;
    const { cluster, sessions } = this.#caller.node;
    const writing = writer.write(this.#caller, batch, this.#database);
    const { points, refusals, expired, deferred } = await sessions.shared.inTime(writing);
    if (deferred !== undefined) throw deferred.error;
    this.#written += points - (expired?.rows ?? 0);
    for (const refusal of refusals) this.#lose(refusal);
    if (expired === undefined) return;
    const expiry = { expired, ttls: cluster.metaState.ttls, precision: host.config.timestampPrecision };
    const [first] = expiredLines(batch, [], expiry);
    this.#lose({ code: "expired", message: first?.message ?? "a time is older than the TTL of its series" });
  }

  #lose({ code, message }: { readonly code: LossCode; readonly message: string }): void {
    if (!this.#losses.has(code)) this.#losses.set(code, message);
  }
}
