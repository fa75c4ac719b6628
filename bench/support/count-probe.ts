/**
 * A probe that `--import` loads into a node of any build. It counts events on the main thread, and on each SIGUSR2
 * writes the totals to the directory named by RINGTIDE_COUNTS.
 */
import { createHook } from "node:async_hooks";
import { renameSync, writeFileSync } from "node:fs";
import { Duplex } from "node:stream";
import { isMainThread } from "node:worker_threads";

const counts = { received: 0, sent: 0, turns: 0, immediates: 0, promises: 0, timers: 0 };

export type ProbeCounts = Readonly<typeof counts>;

function countResource(_id: number, type: string): void {
  if (type === "PROMISE") counts.promises++;
  else if (type === "Immediate") counts.immediates++;
  else if (type === "Timeout") counts.timers++;
}

/** A small message is one `write` to its HTTP/2 stream at the sender, and one `push` at the receiver. */
function countMessages(method: "write" | "push", name: "sent" | "received"): void {
  const inner = Reflect.get(Duplex.prototype, method) as (...args: unknown[]) => boolean;
  Duplex.prototype[method] = function (this: Duplex, ...args: unknown[]) {
    if (args[0] !== null && this.constructor.name.endsWith("Http2Stream")) counts[name]++;
    return inner.apply(this, args);
  };
}

const directory = process.env["RINGTIDE_COUNTS"];
if (isMainThread && directory !== undefined) {
  createHook({ init: countResource }).enable();
  countMessages("write", "sent");
  countMessages("push", "received");
  process.on("SIGUSR2", () => {
    counts.turns = performance.nodeTiming.uvMetricsInfo.loopCount;
    const path = `${directory}/${process.pid}.json`;
    writeFileSync(`${path}.tmp`, JSON.stringify(counts));
    renameSync(`${path}.tmp`, path);
  });
}
