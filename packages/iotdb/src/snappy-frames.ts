import { asRingtideError, type Clock, concatBytes, inTurns, Pacer, RingtideError } from "@ringtide/common";
import { decodeSnappyInSteps, snappyElements, snappyHead, snappyLength } from "@ringtide/common/node";
import { FRAME_HEAD_BYTES, startsCall } from "@ringtide/thrift";

/*
 * IoTDB's "advanced compression": the payload of every frame, in both directions, is one block in Snappy's raw format.
 * Such a block is the decompressed length as a varint, followed by literals and copies.
 */

/** Literals of more than this many bytes have their length in 1 to 4 bytes after their tag. */
const SHORT_LITERAL_BYTES = 60;

function varintBytes(block: Uint8Array): number {
  return block.findIndex((byte) => byte < 0x80) + 1;
}

/**
 * Tells from a connection's first frame whether the client uses Snappy, because it does not announce that. A block
 * starts with a literal, and that starts with a call. Read in this way, a plain call would have its kind or the length
 * of its method's name there.
 */
export function isSnappy(frame: Uint8Array): boolean {
  const at = varintBytes(frame);
  const tag = frame[at];
  if (tag === undefined || (tag & 3) !== 0) return false;
  const lengthBytes = Math.max(0, (tag >>> 2) + 1 - SHORT_LITERAL_BYTES);
  return startsCall(frame[at + 1 + lengthBytes]);
}

/** Returns the size of a frame's message. Throws FRAME_MALFORMED if that exceeds `maxBytes`. */
export function decompressedBytes(frame: Uint8Array, maxBytes: number): number {
  let sizeBytes: number;
  try {
    sizeBytes = snappyLength(frame);
  } catch (error) {
    throw malformed(error);
  }
  if (sizeBytes <= maxBytes) return sizeBytes;
  throw new RingtideError(
    "FRAME_MALFORMED",
    `a Snappy frame of ${sizeBytes} decompressed bytes exceeds the limit of ${maxBytes}`,
  );
}

/** Returns the message of a frame that `decompressedBytes` has accepted. Rejects with FRAME_MALFORMED. */
export async function decompressFrame(frame: Uint8Array, clock: Clock): Promise<Uint8Array> {
  const pacer = new Pacer(clock);
  const steps = decodeSnappyInSteps(frame);
  try {
    for (let step = steps.next(); ; step = steps.next()) {
      if (step.done) return step.value;
      await pacer.pace();
    }
  } catch (error) {
    throw malformed(error);
  }
}

function malformed(error: unknown): RingtideError {
  return new RingtideError("FRAME_MALFORMED", `a frame is not valid Snappy: ${asRingtideError(error).message}`);
}

/** Converts a plain frame, with its header, to a Snappy frame. */
export async function compressFrame(plain: Uint8Array, clock: Clock): Promise<Uint8Array> {
  const message = plain.subarray(FRAME_HEAD_BYTES);
  const elements = await inTurns(clock, snappyElements(message));
  const frame = concatBytes([new Uint8Array(FRAME_HEAD_BYTES), snappyHead(message.length), ...elements]);
  new DataView(frame.buffer, frame.byteOffset).setUint32(0, frame.length - FRAME_HEAD_BYTES);
  return frame;
}
