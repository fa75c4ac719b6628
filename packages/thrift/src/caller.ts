import { RingtideError, utf8Bytes, utf8Text } from "@ringtide/common";
import { BinaryReader, BinaryWriter } from "./binary.ts";
import { ApplicationException, BINARY_HEAD, finishFrame, frameSink, Kind, type Method } from "./calls.ts";
import { Source } from "./source.ts";

/** Encodes a client's call in the binary encoding. */
export function encodeCall<T>(name: string, { arguments: type }: Method<T, unknown>, args: T): Uint8Array {
  const sink = frameSink();
  const to = new BinaryWriter(sink);
  to.i32((BINARY_HEAD << 16) | Kind.CALL);
  to.bytes(utf8Bytes(name));
  to.i32(1);
  type.write(to, args);
  return finishFrame(sink);
}

/** Decodes a response. Throws FRAME_MALFORMED with the server's message if the server rejected the call itself. */
export function decodeAnswer<T>(message: Uint8Array, { answer }: Method<never, T>): T {
  const from = new BinaryReader(new Source(message, Number.POSITIVE_INFINITY));
  const head = from.i32();
  const name = utf8Text(from.bytes());
  from.i32();
  if ((head & 0xff) === Kind.REPLY) return answer.read(from).success;
  throw new RingtideError("FRAME_MALFORMED", `${name}: ${ApplicationException.read(from).message}`);
}
