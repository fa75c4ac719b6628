import { asRingtideError, RingtideError } from "@ringtide/common";
import { WireReader, WireWriter } from "./wire.ts";

/** The codec that pbjs generates for one message type. */
export interface GeneratedMessage {
  encode(message: object, writer: WireWriter): WireWriter;
  decode(reader: WireReader): unknown;
}

/**
 * The input of `encodeMessage`. Omitted fields get their defaults. Each item of a repeated `bytes` field may be given
 * in parts, which avoids concatenating them first.
 */
export type Init<T> = { readonly [K in keyof T]?: InitField<T[K]> | undefined };
type InitField<T> = T extends number | string | boolean | Uint8Array | null
  ? T
  : T extends readonly Uint8Array[]
    ? readonly (Uint8Array | readonly Uint8Array[])[]
    : T extends readonly (infer Item)[]
      ? readonly InitField<Item>[]
      : Init<T>;

/** Encodes and decodes messages of one type. Only the generated code creates it. */
export interface MessageType<T> {
  readonly name: string;
  readonly generated: GeneratedMessage;
  /** Never set. It only carries the type. */
  readonly type?: T;
}

export function messageType<T>(name: string, generated: GeneratedMessage): MessageType<T> {
  return { name, generated };
}

/** A writer whose buffer has grown beyond this size is discarded. */
const KEPT_BYTES = 2 * 1024 * 1024;

/**
 * One writer is reused for all messages, so that each need not grow its own buffer. This is safe because encoding is
 * synchronous and `finish` returns a copy.
 */
let writer = new WireWriter();

/** Encodes a message. Throws VALUE_OUT_OF_RANGE if a 64-bit field is not a safe integer ≥ 0. */
export function encodeMessage<T>(type: MessageType<T>, message: Init<T>): Uint8Array {
  try {
    return type.generated.encode(message, writer).finish();
  } finally {
    if (writer.buf.length > KEPT_BYTES) writer = new WireWriter();
    else writer.clear();
  }
}

/**
 * Decodes a message. Its `bytes` fields are views of `bytes`, not copies. Fields with their default value are on the
 * prototype, so read fields by name and do not spread or enumerate them. Throws FRAME_MALFORMED, naming `what`, if the
 * bytes are invalid.
 */
export function decodeMessage<T>(type: MessageType<T>, bytes: Uint8Array, what: string): T {
  try {
    return type.generated.decode(new WireReader(bytes)) as T;
  } catch (error) {
    throw new RingtideError(
      "FRAME_MALFORMED",
      `${what} is not a valid ${type.name}: ${asRingtideError(error).message}`,
    );
  }
}
