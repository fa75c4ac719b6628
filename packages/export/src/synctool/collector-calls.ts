import { asRingtideError, type Connection, eachWithin, parseAddress, RingtideError } from "@ringtide/common";
import {
  COLLECTOR_SERVICE,
  type CollectorCall,
  type CopyNext,
  callJson,
  jsonRequest,
  type NextCall,
  type RowsCall,
} from "@ringtide/proto";
import { NEWEST_ENCODER_VERSION } from "@ringtide/tsfile";
import { type Entry, entriesOf, MAX_PACK_BYTES } from "../packs.ts";
import type { SyncToolPorts } from "./ports.ts";

/** A collector, node or group cannot provide rows now. Another collector may, and other groups are unaffected. */
export class SourceError extends RingtideError {
  constructor(thrown: unknown) {
    const { code, message } = asRingtideError(thrown);
    super(code, message, { cause: thrown });
  }
}

const CONNECT_TIMEOUT_MS = 5000;
/** Long, because starting a range flushes a memtable, and linking waits for compactions. */
const SILENCE_MS = 150_000;
/** In effect no limit: a stream may run as long as it makes progress. */
const STREAM_LIMIT_MS = 2 ** 31 - 1;

/** Calls a collector for one group of a task. All errors are wrapped in `SourceError`. */
export class CollectorCalls {
  readonly #ports: SyncToolPorts;
  readonly #call: CollectorCall;
  readonly #connection: Connection;

  constructor(ports: SyncToolPorts, endpoint: string, call: CollectorCall) {
    this.#ports = ports;
    this.#call = call;
    this.#connection = ports.net.connect(parseAddress(endpoint), {
      service: COLLECTOR_SERVICE,
      metadata: {},
      maxMessageBytes: MAX_PACK_BYTES,
      connectTimeoutMs: CONNECT_TIMEOUT_MS,
    });
  }

  next(news: Omit<NextCall, keyof CollectorCall>): Promise<CopyNext> {
    const request = jsonRequest({ ...this.#call, ...news });
    return callJson<CopyNext>(this.#connection, "Next", request, { timeoutMs: SILENCE_MS }).catch((error) => {
      throw new SourceError(error);
    });
  }

  /** Streams a slot batch. The last entry is its end marker. */
  async *slotBatch(
    wanted: Omit<RowsCall, keyof CollectorCall | "encoderVersion" | "takesOverlaps">,
    signal: AbortSignal,
  ): AsyncGenerator<Entry> {
    const request = jsonRequest({
      ...this.#call,
      ...wanted,
      encoderVersion: NEWEST_ENCODER_VERSION,
      takesOverlaps: true,
    });
    const open = (signal: AbortSignal) =>
      this.#connection.serverStream("Rows", request, { timeoutMs: STREAM_LIMIT_MS, signal });
    const waiting = { clock: this.#ports.clock, timeoutMs: () => SILENCE_MS, what: "no rows arrived", signal };
    let count = 0;
    try {
      for await (const pack of eachWithin(open, waiting))
        for (const entry of entriesOf(pack)) {
          if (entry.kind === "end" && entry.entries !== count) break;
          yield entry;
          if (entry.kind === "end") return;
          count++;
        }
      throw new RingtideError("NET_CLOSED", "the collector's stream ended before all rows had arrived");
    } catch (error) {
      throw new SourceError(error);
    }
  }

  close(): void {
    this.#connection.close();
  }
}
