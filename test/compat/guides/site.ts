import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect, type Session } from "@ringtide/client";
import { eventually } from "@ringtide/testkit/testing";
import { atExit } from "../../robustness/support/at-exit.ts";
import { PROJECT } from "../../support/scripts.ts";
import { LocalCluster, type Node } from "../support/cluster.ts";

/** Differs from the manual's, and has the characters that URLs, tokens and basic authentication treat specially. */
export const PASSWORD = "s3:cr&t +%41";
const ROOT_PASSWORD = "not root";
/** The ports that the manual uses. */
const PORTS = { 8086: "influx", 1883: "mqtt", 18080: "http", 6667: "iotdb" } as const;
/** Longer than the pauses between the retries of any sender. */
const LIMIT_MS = 120_000;

export const until = (what: string, holds: () => boolean | Promise<boolean>): Promise<void> =>
  eventually(what, holds, { limitMs: LIMIT_MS });

/** Returns the first code block after a heading of the manual. With `start`, the first one that matches it. */
export function blockOf(page: string, heading: string, start = /^/): string {
  const text = readFileSync(join(PROJECT, "docs", page), "utf8");
  const at = text.indexOf(`# ${heading}\n`);
  const blocks = Array.from(text.slice(at).matchAll(/^```\w*\n([\s\S]*?)^```/gm), ([, code = ""]) => code);
  const block = blocks.find((code) => start.test(code));
  assert(at >= 0 && block !== undefined, `docs/${page} has no example under "${heading}"`);
  return block;
}

export const statementsOf = (block: string): string[] => block.split(/;\n/).filter((sql) => sql !== "");

/** A third-party program. It is killed when this process exits. */
export class Program {
  /** Standard output and standard error so far. */
  output = "";
  hasEnded = false;
  readonly child: ChildProcess;

  constructor([command = "", ...args]: readonly string[], cwd: string) {
    // Proxy settings and the clients' own variables must not redirect a program.
    const { PATH, LD_LIBRARY_PATH } = process.env;
    this.child = spawn(command, args, { cwd, env: { PATH, LD_LIBRARY_PATH, HOME: cwd }, stdio: "pipe" });
    const settled = atExit(() => this.child.kill("SIGKILL"));
    const append = (text: string | Error) => {
      this.output += text;
    };
    for (const stream of [this.child.stdout, this.child.stderr]) stream?.setEncoding("utf8").on("data", append);
    this.child.on("error", append).on("close", () => {
      this.hasEnded = true;
      settled();
    });
  }

  async says(pattern: RegExp): Promise<void> {
    await until(`the program prints ${pattern}`, () => this.hasEnded || pattern.test(this.output)).catch((cause) => {
      throw new Error(`the program did not print ${pattern}, but:\n${this.output.slice(-2000)}`, { cause });
    });
    assert.match(this.output, pattern);
  }

  async ended(): Promise<void> {
    await until("the program ends", () => this.hasEnded);
  }

  async stop(): Promise<void> {
    this.child.kill("SIGKILL");
    await this.ended();
  }
}

/** Three nodes with passwords, prepared as the manual says, and a directory for the programs' files. */
export class Site {
  readonly directory = mkdtempSync(join(tmpdir(), "ringtide-guides-"));
  readonly #nodes: readonly Node[];
  readonly #root: Session;

  private constructor(nodes: readonly Node[], root: Session) {
    this.#nodes = nodes;
    this.#root = root;
    atExit(() => rmSync(this.directory, { recursive: true, force: true }));
  }

  static async start(): Promise<Site> {
    const { nodes } = await LocalCluster.start();
    const addresses = nodes.map(({ rpc }) => rpc);
    const anonymous = await connect({ addresses });
    const setup = blockOf("connect.md", "Prepare the cluster").replace("a long password", PASSWORD);
    for (const sql of [...statementsOf(setup), `ALTER USER root SET PASSWORD '${ROOT_PASSWORD}'`])
      await anonymous.execute(sql);
    await anonymous.close();
    return new Site(nodes, await connect({ addresses, user: "root", password: ROOT_PASSWORD }));
  }

  /** Puts this cluster's addresses and password into an example, and a station name that keeps its rows apart. */
  adapt(example: string, station = "roof"): string {
    const addressOf = (node: number, port: string): string => {
      const address = this.#nodes[node - 1]?.[PORTS[Number(port) as keyof typeof PORTS]];
      assert(address !== undefined, `node ${node} has no listener for the manual's port ${port}`);
      return address;
    };
    assert(example.includes("10.0.0.1"), "an example without an address would use the program's default");
    // A host and a port that are written apart refer to the first node.
    return example
      .replace(/10\.0\.0\.(\d):(\d+)|\b(8086|1883|18080|6667)\b/g, (_, node = "1", port, alone) =>
        alone === undefined ? addressOf(Number(node), port) : addressOf(1, alone).replace(/.*:/, ""),
      )
      .replaceAll("10.0.0.1", "127.0.0.1")
      .replaceAll("a long password", PASSWORD)
      .replaceAll("roof", station);
  }

  file(name: string, content: string): string {
    const path = join(this.directory, name);
    writeFileSync(path, content);
    return path;
  }

  /** Runs a statement as root, and returns its rows. */
  async sql(statement: string): Promise<unknown[][]> {
    const rows: unknown[][] = [];
    for await (const row of (await this.#root.execute(statement)).objects()) rows.push(Object.values(row));
    return rows;
  }

  /** Returns the values of a series, oldest first. */
  async valuesOf(device: string, measurement: string, sinceMs = 0): Promise<unknown[]> {
    if ((await this.sql(`SHOW TIMESERIES ${device}.${measurement}`)).length === 0) return [];
    return (await this.sql(`SELECT ${measurement} FROM ${device} WHERE time >= ${sinceMs}`)).map((row) => row.at(-1));
  }
}
