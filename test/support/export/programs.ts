import { readFileSync } from "node:fs";
import { join } from "node:path";
import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { createDisk, holdingClock, systemRandom } from "@ringtide/common/node";
import { DeltaTable } from "@ringtide/delta";
import { openStore } from "@ringtide/object-store";
import { RowReader } from "@ringtide/parquet";
import { portsFor } from "../ports.ts";
import { type Finished, runScript, Script, type ScriptOptions } from "../scripts.ts";

export const STORE_PORTS = { disk: createDisk(), clock: holdingClock, random: systemRandom };

/** Runs collectors and SyncTools for a cluster, as processes whose home is the cluster's directory. */
export class ExportPrograms {
  /** A directory that export tasks may write to. */
  readonly lake: string;
  readonly #home: string;
  readonly #nodes: readonly string[];
  readonly #ports: number[];
  readonly #started: Script[] = [];

  private constructor(home: string, nodes: readonly string[], ports: number[]) {
    this.lake = join(home, "lake");
    this.#home = home;
    this.#nodes = nodes;
    this.#ports = ports;
  }

  static async of({
    directory,
    nodes,
  }: {
    directory: string;
    nodes: readonly Pick<LocalClusterState["nodes"][number], "rpc">[];
  }) {
    const ports = (await portsFor(2)).flatMap(({ meta, data, rpc }) =>
      [meta, data, rpc].flatMap((one) => [one, one + 1]),
    );
    return new ExportPrograms(
      directory,
      nodes.map(({ rpc }) => rpc),
      ports,
    );
  }

  /** Returns the port reserved for the program with this index. */
  port(position: number): number {
    const port = this.#ports[position];
    if (port === undefined) throw new Error(`there is no port for program ${position}`);
    return port;
  }

  collector(position: number, ...flags: readonly string[]): Script {
    return this.#start("start-data-collector.sh", ["--endpoint", `127.0.0.1:${this.port(position)}`, ...flags]);
  }

  /** Starts a SyncTool. By default it may write to `lake` and commits often; `flags` override that. */
  tool(position: number, flags: Readonly<Record<string, string>> = {}, options: ScriptOptions = {}): Script {
    const all = {
      ...{ nodes: this.#nodes.join(), "server.port": String(this.port(position)) },
      ...{ destinations: `file://${encodeURI(this.lake)}`, commit_interval_ms: "500", ...flags },
    };
    return this.#start(
      "start-synctool.sh",
      Object.entries(all).flatMap(([key, value]) => [`--${key}`, value]),
      options,
    );
  }

  #start(name: string, flags: readonly string[], options: ScriptOptions = {}): Script {
    const script = new Script(name, ["--home", this.#home, ...flags], options);
    this.#started.push(script);
    return script;
  }

  helper(...words: readonly string[]): Promise<Finished> {
    const hosts = this.#nodes.map((node) => `${addressOf(node).host}:${addressOf(node).port}`);
    return runScript("synctool-helper.sh", ["-h", hosts.join(), ...words]);
  }

  /** Kills the programs without waiting, for use when this process exits. */
  kill(): void {
    for (const { child } of this.#started) child.kill("SIGKILL");
  }

  async end(): Promise<void> {
    for (const script of this.#started.splice(0)) await script.end();
  }
}

async function* filesOf(lake: string, folder: string): AsyncGenerator<RowReader> {
  const store = await openStore(lake, { ...STORE_PORTS, environment: {} });
  const { state } = await DeltaTable.open({ store, folder, clock: holdingClock });
  for (const { path } of state.files.values()) {
    const bytes = readFileSync(join(lake, folder, path));
    const read = async (offset: number, length: number) => bytes.subarray(offset, offset + length);
    yield await RowReader.open({ sizeBytes: bytes.length, read }, path);
  }
}

/** Returns the values of a column of a local table, in unspecified order. */
export async function columnOf(lake: string, folder: string, column: string): Promise<readonly unknown[]> {
  const values: unknown[] = [];
  for await (const reader of filesOf(lake, folder))
    if (reader.columns.has(column))
      for (const { from, to } of reader.groups)
        for (const value of await reader.read(column, from, to)) values.push(value);
  return values;
}

/** Returns the rows of a small local table, in unspecified order. */
export async function rowsOf(lake: string, folder: string): Promise<readonly Record<string, unknown>[]> {
  const rows: Record<string, unknown>[] = [];
  for await (const reader of filesOf(lake, folder))
    for (const { from, to } of reader.groups) {
      const first = rows.length;
      for (const column of reader.columns.keys())
        for (const [at, value] of Array.from(await reader.read(column, from, to)).entries())
          rows[first + at] = { ...rows[first + at], [column]: value };
    }
  return rows;
}
