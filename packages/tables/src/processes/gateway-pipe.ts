import { readSync, writeSync } from "node:fs";
import { deserialize } from "node:v8";
import { Worker } from "node:worker_threads";
import { encodeFrame, HEADER_BYTES, OUT_OF_MEMORY, PIPE_FD } from "./frames.ts";

/** Runs in a thread of its own, because a statement can block the main thread indefinitely. */
const WATCHDOG = `
  const { gatewayPid, maxBytes } = require("node:worker_threads").workerData;
  setInterval(() => {
    if (process.ppid !== gatewayPid) process.kill(process.pid, "SIGKILL");
    if (process.memoryUsage.rss() <= maxBytes) return;
    require("node:fs").writeSync(2, "${OUT_OF_MEMORY}");
    process.kill(process.pid, "SIGKILL");
  }, 50);
`;

/**
 * A child process's end of the pipe. Its methods block, because DuckDB's table functions are synchronous. Once it is
 * created, the process ends when the gateway does, or when it exceeds its memory limit.
 */
export class GatewayPipe<Incoming, Outgoing> {
  constructor() {
    // The gateway appends these to the program's own arguments.
    const [gatewayPid, maxBytes] = process.argv.slice(-2).map(Number);
    new Worker(WATCHDOG, { eval: true, execArgv: [], workerData: { gatewayPid, maxBytes } }).unref();
  }

  send(message: Outgoing): void {
    const frame = encodeFrame(message);
    for (let offset = 0; offset < frame.length; ) offset += writeSync(PIPE_FD, frame, offset);
  }

  /** Typed arrays in the message may be views of a larger buffer. */
  receive(): Incoming {
    return deserialize(readBytes(readBytes(HEADER_BYTES).readUInt32LE())) as Incoming;
  }
}

function readBytes(length: number): Buffer {
  const bytes = Buffer.allocUnsafe(length);
  for (let offset = 0; offset < length; ) {
    const count = readSync(PIPE_FD, bytes, offset, length - offset, null);
    // An orderly exit would wait for DuckDB's threads, which may be waiting for this one.
    if (count === 0) process.kill(process.pid, "SIGKILL");
    offset += count;
  }
  return bytes;
}
