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
import { type Entry, entriesOf, MAX_PACK_BYTES } from "../packs.ts";
import type { SyncToolPorts } from "./ports.ts";

/** A collector, its node or its group cannot give the rows now. Another one may, and other groups go on. */
export class SourceTrouble extends RingtideError {
  constructor(thrown: unknown) {
    const { code, message } = asRingtideError(thrown);
    super(code, message, { cause: thrown });
  }
}

const CONNECT_TIMEOUT_MS = 5000;
/** A range begins with the close of a memtable, and links wait for merges. */
const SILENCE_MS = 150_000;
/** A stream takes as long as it needs while something moves. */
const STREAM_LIMIT_MS = 2 ** 31 - 1;

/** The calls of a collector for one group of a task. Each of their errors is a `SourceTrouble`. */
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
      throw new SourceTrouble(error);
    });
  }

  /** The last entry is the end of the portion. */
  async *slotBatch(wanted: Omit<RowsCall, keyof CollectorCall>, signal: AbortSignal): AsyncGenerator<Entry> {
    const request = jsonRequest({ ...this.#call, ...wanted });
    const open = (signal: AbortSignal) =>
      this.#connection.serverStream("Rows", request, { timeoutMs: STREAM_LIMIT_MS, signal });
    const waiting = { clock: this.#ports.clock, timeoutMs: () => SILENCE_MS, what: "no rows came", signal };
    let count = 0;
    try {
      for await (const pack of eachWithin(open, waiting))
        for (const entry of entriesOf(pack)) {
          if (entry.kind === "end" && entry.entries !== count) break;
          yield entry;
          if (entry.kind === "end") return;
          count++;
        }
      throw new RingtideError("NET_CLOSED", "the stream of the collector has ended before its rows");
    } catch (error) {
      throw new SourceTrouble(error);
    }
  }

  close(): void {
    this.#connection.close();
  }
}
