/* A frame on the pipe to a child process is a length, followed by a message in V8's serialization format. */
import { DefaultSerializer, deserialize } from "node:v8";

/** The child's descriptor. Standard output is unsuitable, because libraries print to it. */
export const PIPE_FD = 3;
export const HEADER_BYTES = 4;
/** What the watchdog or V8 prints to standard error before it ends a child that uses too much memory. */
export const OUT_OF_MEMORY = "out of memory";

export function encodeFrame(message: unknown): Buffer {
  const serializer = new DefaultSerializer();
  serializer.writeRawBytes(Buffer.alloc(HEADER_BYTES));
  serializer.writeHeader();
  serializer.writeValue(message);
  const frame = serializer.releaseBuffer();
  frame.writeUInt32LE(frame.length - HEADER_BYTES);
  return frame;
}

/** Decodes frames no faster than they are consumed, so a slow consumer blocks the sender. */
export async function* decodeFrames(stream: AsyncIterable<Buffer>): AsyncGenerator<unknown, void> {
  let target = Buffer.allocUnsafe(HEADER_BYTES);
  let isHeader = true;
  let filled = 0;
  for await (const chunk of stream) {
    for (let offset = 0; offset < chunk.length; ) {
      const copied = chunk.copy(target, filled, offset);
      offset += copied;
      filled += copied;
      if (filled < target.length) break;
      if (!isHeader) yield deserialize(target);
      target = Buffer.allocUnsafe(isHeader ? target.readUInt32LE() : HEADER_BYTES);
      isHeader = !isHeader;
      filled = 0;
    }
  }
}
