import { RingtideError, utf8Bytes, utf8Text } from "@ringtide/common";
import { BinaryReader, BinaryWriter } from "./binary.ts";
import { CompactReader, CompactWriter } from "./compact.ts";
import { Sink } from "./sink.ts";
import { Source } from "./source.ts";
import { field, i32, string, struct, type Type } from "./types.ts";
import type { Reader, Writer } from "./wire.ts";

/** The first byte of a message tells the encodings apart. */
const BINARY = 0x80;
const COMPACT = 0x82;
const VERSION = 1;
/** The first two bytes of a binary message. */
export const BINARY_HEAD = (BINARY << 8) | VERSION;
export const Kind = { CALL: 1, REPLY: 2, EXCEPTION: 3 } as const;

/** True if a call in one of the encodings starts with this byte. */
export function startsCall(byte: number | undefined): boolean {
  return byte === BINARY || byte === COMPACT;
}

/** The argument and result types of a method. */
export interface Method<Arguments, Result> {
  readonly arguments: Type<Arguments>;
  readonly result: Type<Result>;
  readonly answer: Type<{ readonly success: Result }>;
}

export function method<Arguments extends object, Result>(
  args: Type<Arguments>,
  result: Type<Result>,
): Method<Arguments, Result> {
  const answer = struct<{ readonly success: Result }>("answer", () => [field(0, "success", result, "required")]);
  return { arguments: args, result, answer };
}

/** The types of Thrift's application exception that the server returns. */
export const Fault = { UNKNOWN_METHOD: 1, INTERNAL_ERROR: 6, PROTOCOL_ERROR: 7 } as const;
type Fault = (typeof Fault)[keyof typeof Fault];

export const ApplicationException = struct<{ readonly message: string; readonly type: number }>("exception", () => [
  field(1, "message", string, "required"),
  field(2, "type", i32, "required"),
]);

/** A received call. Its response uses the same encoding. */
interface Call {
  readonly name: string;
  /** Reads the arguments. Throws FRAME_MALFORMED if they do not match the type. */
  read<T>(type: Type<T>): T;
  /** Encodes the response as a frame. */
  reply<T>(type: Type<T>, value: T): Uint8Array;
  refuse(fault: Fault, message: string): Uint8Array;
}

/** Reads the header of a call. Throws FRAME_MALFORMED if the frame is not a call. */
export function openCall(frame: Uint8Array, maxMemoryBytes: number): Call {
  const source = new Source(frame, maxMemoryBytes);
  switch (frame[0]) {
    case BINARY:
      return openBinary(source);
    case COMPACT:
      return openCompact(source);
    default:
      throw new RingtideError("FRAME_MALFORMED", `a message that begins with byte ${frame[0]} is not a Thrift call`);
  }
}

function openBinary(source: Source): Call {
  const from = new BinaryReader(source);
  const head = from.i32();
  if (head >>> 16 !== BINARY_HEAD || (head & 0xff) !== Kind.CALL) from.fail("not a call of a supported Thrift version");
  const name = utf8Text(from.bytes());
  const sequence = from.i32();
  return callOf(name, from, (kind) => {
    const sink = frameSink();
    const to = new BinaryWriter(sink);
    to.i32((BINARY_HEAD << 16) | kind);
    to.bytes(utf8Bytes(name));
    to.i32(sequence);
    return { sink, to };
  });
}

function openCompact(source: Source): Call {
  const from = new CompactReader(source);
  const [, head = 0] = source.raw(2);
  if ((head & 0x1f) !== VERSION || head >>> 5 !== Kind.CALL) from.fail("not a call of a supported Thrift version");
  const sequence = from.unsigned();
  const name = utf8Text(from.bytes());
  return callOf(name, from, (kind) => {
    const sink = frameSink();
    const to = new CompactWriter(sink);
    sink.byte(COMPACT);
    sink.byte((kind << 5) | VERSION);
    to.unsigned(sequence);
    to.bytes(utf8Bytes(name));
    return { sink, to };
  });
}

function callOf(
  name: string,
  from: Reader,
  begin: (kind: number) => { readonly sink: Sink; readonly to: Writer },
): Call {
  const answer = <T>(kind: number, type: Type<T>, value: T) => {
    const { sink, to } = begin(kind);
    type.write(to, value);
    return finishFrame(sink);
  };
  return {
    name,
    read: (type) => type.read(from),
    reply: (type, value) => answer(Kind.REPLY, type, value),
    refuse: (type, message) => answer(Kind.EXCEPTION, ApplicationException, { message, type }),
  };
}

/** Each message is prefixed with its 32-bit length. */
export const FRAME_HEAD_BYTES = 4;

export function frameSink(): Sink {
  const sink = new Sink();
  sink.reserve(FRAME_HEAD_BYTES);
  return sink;
}

export function finishFrame(sink: Sink): Uint8Array {
  const frame = sink.written();
  sink.view.setUint32(0, frame.length - FRAME_HEAD_BYTES);
  return frame;
}
