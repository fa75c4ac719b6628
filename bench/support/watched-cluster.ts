import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { type LocalClusterState, stopCluster } from "@ringtide/cli";
import { connect, type Session } from "@ringtide/client";
import { flushEveryReplica } from "./checkpoint.ts";
import { addProfile, nowMicros, printShares, type Spent } from "./cpu-profile.ts";
import { askProbe } from "./node-counts.ts";
import { type Build, startBuild, THIS_BUILD } from "./two-builds.ts";
import type { Watched } from "./watch-probe.ts";

/** Slow requests are measured, not retried or canceled. */
export const PATIENCE_MS = 600_000;

export interface ClusterOptions {
  readonly directory: string;
  /** An existing directory for the files of the probe. */
  readonly scratch: string;
  readonly nodes: number;
  /** The checkout whose nodes run. Defaults to this one. */
  readonly project: string | undefined;
  /** Configuration keys of every node, as `KEY=VALUE`. */
  readonly settings?: readonly string[];
  /** A command that runs the launcher of the nodes. */
  readonly wrapper?: readonly string[] | undefined;
}

/** A cluster of any checkout, with watch-probe.ts in its nodes, and a session. It can be stopped and started again. */
export class WatchedCluster {
  readonly #options: ClusterOptions;
  #running: (Build & { readonly session: Session }) | undefined;

  constructor(options: ClusterOptions) {
    this.#options = options;
  }

  /** Creates the cluster, unless its directory has one. */
  async start(): Promise<void> {
    const { directory, scratch, nodes, project = THIS_BUILD, settings = [], wrapper } = this.#options;
    process.env["NODE_OPTIONS"] = `--import=${import.meta.resolve("./watch-probe.ts")}`;
    process.env["RINGTIDE_WATCH"] = scratch;
    const flags = ["--nodes", String(nodes), ...settings.flatMap((pair) => ["--set", pair])];
    const build = await startBuild(resolve(project), directory, flags, wrapper);
    const patience = { requestTimeoutMs: PATIENCE_MS, retryTimeoutMs: PATIENCE_MS };
    this.#running = { ...build, session: await connect({ addresses: build.addresses, ...patience }) };
  }

  /** Sets configuration keys of the stopped cluster. The launcher accepts them only for a new one. */
  configure(flags: LocalClusterState["flags"]): void {
    const path = join(this.#options.directory, "cluster.json");
    const state = JSON.parse(readFileSync(path, "utf8")) as LocalClusterState;
    writeFileSync(path, JSON.stringify({ ...state, flags }));
  }

  get #started(): Build & { readonly session: Session } {
    if (this.#running === undefined) throw new Error("the cluster is not running");
    return this.#running;
  }

  get session(): Session {
    return this.#started.session;
  }

  get nodes(): Build["nodes"] {
    return this.#started.nodes;
  }

  get pids(): readonly number[] {
    return this.#started.nodes.map(({ pid }) => pid);
  }

  untilInFiles(): Promise<void> {
    return flushEveryReplica(this.#started.addresses);
  }

  /** Returns what the probe of each node saw during `work`. */
  async watch<Name extends keyof Watched>(name: Name, work: () => Promise<unknown>): Promise<Watched[Name][]> {
    const { scratch } = this.#options;
    const switchTo = (next: keyof Watched) => {
      writeFileSync(join(scratch, "watch"), next);
      return Promise.all(this.pids.map((pid) => askProbe<Watched[Name]>(pid, scratch)));
    };
    await switchTo(name);
    await work();
    return switchTo("nothing");
  }

  /** Writes each node's CPU profile of `work` to `directory`, and prints a summary of all. */
  async profile(directory: string, name: string, work: () => Promise<unknown>): Promise<void> {
    mkdirSync(directory, { recursive: true });
    const spent: Spent = { byPart: new Map(), byFunction: new Map() };
    // The summary omits the time that the profiler takes to start and stop.
    let [fromMicros, toMicros] = [0, 0];
    const profiles = await this.watch("profile", async () => {
      fromMicros = nowMicros();
      await work();
      toMicros = nowMicros();
    });
    for (const [i, profile] of profiles.entries()) {
      writeFileSync(join(directory, `${name}-node${i + 1}.cpuprofile`), JSON.stringify(profile));
      addProfile(spent, profile, fromMicros, toMicros);
    }
    console.log(`\nprofile of ${name}`);
    printShares(spent);
  }

  /** Stops the nodes, also after a start that failed, and keeps their data. */
  async stop(): Promise<void> {
    const running = this.#running;
    this.#running = undefined;
    await running?.session.close();
    if (existsSync(this.#options.directory)) await stopCluster(this.#options.directory);
  }
}
