import {
  type ByteRate,
  type Clock,
  type Connection,
  type Disk,
  type DiskFile,
  eachWithin,
  type NodeId,
  RingtideError,
} from "@ringtide/common";

const CHUNK_BYTES = 256 * 1024;

/** The time limit for transferring one file. A silent sender times out much earlier. */
const FILE_TIMEOUT_MS = 24 * 3_600_000;

interface PeerCall {
  readonly peer: NodeId;
  readonly connectionTo: (peer: NodeId) => Connection;
  readonly method: "FilePart" | "BlockDigests";
  readonly request: Uint8Array;
  /** The file name, for error messages. */
  readonly name: string;
  readonly clock: Clock;
  /** The longest wait for the next chunk. */
  readonly waitMs: number;
  readonly signal: AbortSignal;
  /** Resolves when the rate limit allows more bytes. Unlimited if absent. */
  readonly passed?: (bytes: number, signal: AbortSignal) => Promise<void> | undefined;
}

/** Streams a file or its block digests from another node. */
export async function* fromPeer(call: PeerCall): AsyncGenerator<Uint8Array> {
  const { peer, connectionTo, method, request, name, clock, waitMs, signal, passed } = call;
  const open = (ended: AbortSignal) =>
    connectionTo(peer).serverStream(method, request, { timeoutMs: FILE_TIMEOUT_MS, signal: ended });
  const what = `node ${peer} sent no more of ${name}`;
  for await (const bytes of eachWithin(open, { clock, timeoutMs: () => waitMs, what, signal })) {
    yield bytes;
    await passed?.(bytes.length, signal);
  }
}

export interface FileRange {
  readonly offset: number;
  /** Up to the end of the file if absent. */
  readonly length?: number;
}

/** Reads a range of a file in chunks, no faster than `rate` allows. The file may be unlinked meanwhile. */
export async function* readChunks(
  disk: Disk,
  rate: ByteRate,
  path: string,
  { offset, length = Number.POSITIVE_INFINITY }: FileRange,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  const file = await disk.open(path, "read");
  let sent = 0;
  try {
    while (sent < length) {
      const chunk = new Uint8Array(Math.min(CHUNK_BYTES, length - sent));
      const count = await file.read(chunk, offset + sent);
      if (count === 0) return;
      yield chunk.subarray(0, count);
      sent += count;
      await rate.passed(count, signal);
    }
  } finally {
    await file.close();
  }
}

async function openForAppend(disk: Disk, path: string): Promise<DiskFile> {
  return disk.open(path, (await disk.stat(path)) === undefined ? "create" : "readWrite");
}

/**
 * Receives a file of `sizeBytes` into `path`, which may already contain its beginning, and makes it durable. `partFrom`
 * requests the bytes from an offset. Throws FRAME_MALFORMED if too many bytes arrive, and NET_CLOSED if too few do.
 */
export async function receiveFile(
  disk: Disk,
  path: string,
  sizeBytes: number,
  partFrom: (offset: number) => AsyncIterable<Uint8Array>,
): Promise<{ readonly receivedBytes: number }> {
  const file = await openForAppend(disk, path);
  try {
    let at = await file.sizeBytes();
    if (at > sizeBytes) {
      await file.truncate(0);
      at = 0;
    }
    const resumedAt = at;
    if (at < sizeBytes) {
      for await (const chunk of partFrom(at)) {
        if (at + chunk.length > sizeBytes)
          throw new RingtideError("FRAME_MALFORMED", `${path}: received more than the expected ${sizeBytes} bytes`);
        await file.write([chunk], at);
        at += chunk.length;
      }
    }
    if (at < sizeBytes)
      throw new RingtideError("NET_CLOSED", `${path}: received ${at} of ${sizeBytes} bytes; the transfer will resume`);
    await file.datasync();
    return { receivedBytes: at - resumedAt };
  } finally {
    await file.close();
  }
}
