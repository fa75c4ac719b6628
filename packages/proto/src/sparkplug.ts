/** Decodes the payloads of Sparkplug B. The messages are those of proto/foreign/sparkplug.proto, and absent fields are null. */
import { RingtideError } from "@ringtide/common";
import { sparkplug } from "./generated/sparkplug.js";
import { WireReader } from "./wire.ts";

/** An empty metric takes two bytes on the wire, and far more as an object. A payload of real metrics has fewer. */
const MAX_PARTS = 250_000;

/** A bigint only above 2^53. */
export type Uint64 = number | bigint;

/** The fields of which one has the value. */
export interface WireValue {
  readonly int: number | null;
  readonly long: Uint64 | null;
  readonly float: number | null;
  readonly double: number | null;
  readonly boolean: boolean | null;
  readonly text: string | null;
}

export interface Parameter extends WireValue {
  readonly name: string | null;
  readonly type: number | null;
}

export interface Metric extends Parameter {
  readonly alias: Uint64 | null;
  readonly timestamp: Uint64 | null;
  readonly isHistorical: boolean | null;
  readonly isTransient: boolean | null;
  readonly isNull: boolean | null;
  readonly properties: { readonly keys: readonly string[]; readonly values: readonly Property[] } | null;
  readonly bytes: Uint8Array | null;
  readonly dataSet: DataSet | null;
  readonly template: Template | null;
}

type Property = Pick<WireValue, "int" | "long" | "text">;

export interface DataSet {
  readonly columns: readonly string[];
  readonly types: readonly number[];
  readonly rows: readonly { readonly cells: readonly WireValue[] }[];
}

export interface Template {
  readonly metrics: readonly Metric[];
  readonly parameters: readonly Parameter[];
  readonly isDefinition: boolean | null;
}

export interface Payload {
  readonly timestamp: Uint64 | null;
  readonly metrics: readonly Metric[];
  readonly seq: Uint64 | null;
  readonly uuid: string | null;
  readonly body: Uint8Array | null;
}

class PayloadReader extends WireReader {
  #parts = 0;

  /** Reads the length of a nested message, a text or bytes. */
  override size(): number {
    if (++this.#parts > MAX_PARTS)
      throw new RingtideError(
        "TABLET_TOO_LARGE",
        `the payload has over ${MAX_PARTS} metrics, names and properties: send several messages`,
      );
    return super.size();
  }

  override uint64(): never {
    const start = this.pos;
    let value = 0;
    // Seven bytes have 49 bits, which a number holds.
    for (let scale = 1; this.pos < start + 7; scale *= 128) {
      const byte = this.#byte();
      value += (byte & 127) * scale;
      if (byte < 128) return value as never;
    }
    let large = BigInt(value);
    for (let shift = 49n; shift < 70n; shift += 7n) {
      const byte = this.#byte();
      large = BigInt.asUintN(64, large | (BigInt(byte & 127) << shift));
      if (byte < 128) return (large <= Number.MAX_SAFE_INTEGER ? Number(large) : large) as never;
    }
    throw new RangeError("an integer has over ten bytes");
  }

  #byte(): number {
    if (this.pos >= this.len) throw new RangeError("an integer is truncated");
    return this.buf[this.pos++] as number;
  }
}

/** Throws REQUEST_INVALID or TABLET_TOO_LARGE. Fields with bytes are views of `bytes`. */
export function decodePayload(bytes: Uint8Array): Payload {
  return decode("Payload", bytes) as Payload;
}

/** Like `decodePayload`, but skips the metrics. */
export function decodeHeader(bytes: Uint8Array): Pick<Payload, "seq"> {
  return decode("Header", bytes) as Pick<Payload, "seq">;
}

function decode(message: keyof typeof sparkplug, bytes: Uint8Array): unknown {
  const reader = new PayloadReader(bytes);
  try {
    return sparkplug[message].decode(reader);
  } catch (cause) {
    if (cause instanceof RingtideError) throw cause;
    const problem = `at byte ${reader.pos} of ${bytes.length}, ${(cause as Error).message}`;
    const text = `the payload is not Sparkplug B (${problem}): correct the sender, or ignore the topic with a rule`;
    throw new RingtideError("REQUEST_INVALID", text, { cause });
  }
}
