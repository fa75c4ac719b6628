import { addressOf } from "@ringtide/cli";
import type { VerifyReport } from "@ringtide/client";
import { runScript } from "../../support/scripts.ts";
import type { Cluster } from "./cluster.ts";
import { LogReader } from "./leaders.ts";
import { pause } from "./load.ts";
import type { NodeProcess } from "./node-process.ts";

/** The mechanism that detected or repaired damage, and the wall-clock time at which it did. */
export interface Event {
  readonly by: string;
  readonly atMs: number;
}

const DEEP = "`nodetool verify --deep`";

interface Line {
  readonly time: string;
  readonly message: string;
  readonly reason?: string;
  readonly blocks?: number;
}

/** If nothing has detected the damage after this time, the test runs `nodetool verify`, as an operator would. */
const ASK_AFTER_MS = 15_000;
const ASK_EVERY_MS = 5000;
const LOOK_MS = 100;
/** The delay between a node's start and its scrub. */
const SCRUB_MS = 60_000;

/** Maps a log message to the mechanism that detected the damage. `upMs` is the uptime, or undefined during startup. */
const FOUND: Readonly<Record<string, (line: Line, upMs: number | undefined) => string>> = {
  "a data file is damaged": ({ reason = "" }, upMs) => {
    if (upMs === undefined) return "the start";
    // A read reports a wrong checksum. Checks of entire files report a mismatch with the manifest.
    if (!/does not match (\S+ in )?the manifest/.test(reason)) return "a read";
    if (!reason.includes("its digest is")) return "`nodetool verify`";
    return upMs < SCRUB_MS ? DEEP : "the scrub";
  },
  "the key-value store is damaged": () => "the start",
  "part of the log is damaged or missing": () => "the start",
  "replicas differ, though they have applied the same log": () => "the comparison of states",
  "acknowledged entries are missing from this replica's log; it will not vote until it has caught up": () =>
    "its leader",
};

const REPAIRED: Readonly<Record<string, (line: Line) => string>> = {
  "data file repaired": ({ blocks = 0 }) => (blocks > 0 ? "blocks of other replicas" : "another replica's file"),
  "the key-value store was rebuilt": () => "snapshots of the others",
  "replica has caught up and may vote": () => "the log of the leader",
  "a replica that differed agrees with the others again": () => "a snapshot of the majority",
};

/** Collects from the nodes' logs the detections and repairs that happen after this object is created. */
export class Findings {
  readonly found: Event[] = [];
  readonly mended: Event[] = [];
  readonly #cluster: Cluster;
  readonly #logs: readonly LogReader[];
  /** When each node last finished starting. */
  readonly #upSinceMs = new Map<NodeProcess, number>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#logs = cluster.nodes.map((node) => new LogReader(node));
    this.look();
    this.found.length = 0;
    this.mended.length = 0;
  }

  look(): void {
    for (const log of this.#logs)
      for (const text of log.newLines()) {
        if (!text.startsWith("{")) continue;
        const line = JSON.parse(text) as Line;
        const atMs = Date.parse(line.time);
        if (line.message === "log recovered") this.#upSinceMs.delete(log.node);
        if (line.message === "node started") this.#upSinceMs.set(log.node, atMs);
        const sinceMs = this.#upSinceMs.get(log.node);
        const by = FOUND[line.message]?.(line, sinceMs === undefined ? undefined : atMs - sinceMs);
        if (by !== undefined) this.found.push({ by, atMs });
        const repairedBy = REPAIRED[line.message]?.(line);
        if (repairedBy !== undefined) this.mended.push({ by: repairedBy, atMs });
      }
  }

  /**
   * Waits until a node reports damage. After a while, it also runs `nodetool verify` periodically, with `--deep` if
   * `isDeep` is set.
   */
  async first(timeoutMs: number, isDeep = false): Promise<Event> {
    const beganMs = Date.now();
    let nextAskMs = beganMs + ASK_AFTER_MS;
    for (;;) {
      this.look();
      const [first] = this.found;
      if (first !== undefined) return first;
      if (Date.now() > beganMs + timeoutMs) throw new Error(`nothing has found the damage within ${timeoutMs} ms`);
      if (Date.now() > nextAskMs) {
        const isOrphaned = await this.#verify(isDeep);
        if (isOrphaned) this.found.push({ by: "`nodetool verify`", atMs: Date.now() });
        nextAskMs = Date.now() + ASK_EVERY_MS;
      }
      await pause(LOOK_MS);
    }
  }

  /** Returns true if `verify` finds an orphaned file. Any other damage also appears in the node's log. */
  async #verify(isDeep: boolean): Promise<boolean> {
    const { host, port } = addressOf(this.#cluster.node(1).rpc);
    const how = ["-h", host, "-p", `${port}`, "--format", "json"];
    const { out, err } = await runScript("nodetool.sh", [...how, "verify", ...(isDeep ? ["--deep"] : [])]);
    if (isDeep) return false;
    if (out === "") throw new Error(`nodetool verify: ${err}`);
    const { groups } = JSON.parse(out) as VerifyReport;
    return groups.some(({ replicas }) =>
      replicas.some(({ problems }) => problems.some(({ kind }) => kind === "orphaned")),
    );
  }
}
