/**
 * A probe that `--import` loads into a node of any build. On each SIGUSR2, it ends the current watch, starts the one
 * named in the file `watch` of the directory RINGTIDE_WATCH, and writes the result there. Between watches, it is idle.
 */
import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { Session } from "node:inspector";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { isMainThread } from "node:worker_threads";
import type { CpuProfile } from "./cpu-profile.ts";

const TICK_MS = 10;
const MEMORY_SAMPLE_MS = 50;

export interface Watched {
  /** The longest event loop turn: in real time, and in CPU time, which a busy machine does not inflate. */
  readonly pauses: { readonly realMs: number; readonly cpuMs: number };
  /** The largest growth of live memory, in bytes. */
  readonly memory: number;
  /** The live memory at the end of the watch. */
  readonly liveBytes: number;
  readonly profile: CpuProfile;
  readonly nothing: null;
}

function threadCpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}

function watchPauses(): () => Watched["pauses"] {
  const longest = { realMs: 0, cpuMs: 0 };
  let last = { realMs: performance.now(), cpuMs: threadCpuMs() };
  const timer = setInterval(() => {
    const now = { realMs: performance.now(), cpuMs: threadCpuMs() };
    longest.realMs = Math.max(longest.realMs, now.realMs - last.realMs);
    longest.cpuMs = Math.max(longest.cpuMs, now.cpuMs - last.cpuMs);
    last = now;
  }, TICK_MS).unref();
  return () => {
    clearInterval(timer);
    return longest;
  };
}

let collect: (() => void) | undefined;

function liveBytes(): number {
  setFlagsFromString("--expose-gc");
  collect ??= runInNewContext("gc") as () => void;
  collect();
  collect(); // waits until the buffers that the first collection found are freed
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

function watchMemory(): () => number {
  const before = liveBytes();
  let peak = before;
  const sample = () => {
    peak = Math.max(peak, liveBytes());
    // A timer counts from the cached time of the loop, so one that is set here would be due at once.
    setImmediate(() => timer.refresh());
  };
  const timer: NodeJS.Timeout = setTimeout(sample, MEMORY_SAMPLE_MS).unref();
  return () => {
    clearTimeout(timer);
    return peak - before;
  };
}

function watchProfile(): () => CpuProfile {
  const session = new Session();
  session.connect();
  session.post("Profiler.enable");
  session.post("Profiler.start");
  return () => {
    let result: CpuProfile | undefined;
    // A session with its own thread responds synchronously.
    session.post("Profiler.stop", (error, stopped) => {
      if (error !== null) throw error;
      result = stopped.profile as CpuProfile;
    });
    session.disconnect();
    if (result === undefined) throw new Error("the profiler returned no profile");
    return result;
  };
}

const WATCHES: { readonly [Name in keyof Watched]: () => () => Watched[Name] } = {
  pauses: watchPauses,
  memory: watchMemory,
  liveBytes: () => liveBytes,
  profile: watchProfile,
  nothing: () => () => null,
};

const directory = process.env["RINGTIDE_WATCH"];
if (isMainThread && directory !== undefined) {
  let end: () => unknown = WATCHES.nothing();
  process.on("SIGUSR2", () => {
    const result = end();
    end = WATCHES[readFileSync(`${directory}/watch`, "utf8") as keyof Watched]();
    const path = `${directory}/${process.pid}.json`;
    writeFileSync(`${path}.tmp`, JSON.stringify(result));
    renameSync(`${path}.tmp`, path);
  });
}
