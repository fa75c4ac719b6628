import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isFull, letTimePass } from "@ringtide/testkit/testing";

const PROJECT = join(import.meta.dirname, "hdfs");
const BUILT = join(import.meta.dirname, "../../../node_modules/.cache/hdfs");

/** A name node and a data node of Hadoop. */
export class Hdfs {
  /** The address of the name node. */
  readonly nameNode: string;
  #process: ChildProcess;
  readonly #directory: string;

  private constructor(nameNode: string, process: ChildProcess, directory: string) {
    this.nameNode = nameNode;
    this.#process = process;
    this.#directory = directory;
  }

  /** Returns undefined and prints why in short runs or without Java or Maven. HDFS_SERVER=required throws instead. */
  static async start(): Promise<Hdfs | undefined> {
    const isRequired = process.env["HDFS_SERVER"] === "required";
    if (!isRequired && !isFull) return undefined;
    try {
      const goals = ["compile", "dependency:copy-dependencies", `-DoutputDirectory=${BUILT}/lib`];
      execFileSync("mvn", ["-q", "-B", "-f", PROJECT, `-DbuildDirectory=${BUILT}`, ...goals]);
    } catch (error) {
      if (isRequired) throw error;
      console.warn(`SKIPPED: a real HDFS; it needs Java and Maven: ${String(error)}`);
      return undefined;
    }
    const directory = mkdtempSync(join(tmpdir(), "ringtide-hdfs-"));
    const { nameNode, java } = await run(directory, "0");
    return new Hdfs(nameNode, java, directory);
  }

  /** Kills both nodes, and starts them again with their data. */
  async restart(downMs: number): Promise<void> {
    this.kill();
    await Promise.all([once(this.#process, "exit"), letTimePass(downMs)]);
    this.#process = (await run(this.#directory, new URL(this.nameNode).port)).java;
  }

  kill(): void {
    this.#process.kill("SIGKILL");
  }

  async end(): Promise<void> {
    this.#process.stdin?.end();
    await once(this.#process, "exit");
    rmSync(this.#directory, { recursive: true });
  }
}

/** With port 0, the cluster starts empty. */
async function run(directory: string, port: string) {
  const flags = ["-XX:TieredStopAtLevel=1", "--add-opens", "java.base/java.lang=ALL-UNNAMED"];
  const program = ["-cp", `${BUILT}/classes:${BUILT}/lib/*`, "MiniHdfs", join(directory, "data"), port];
  const java = spawn("java", [...flags, ...program], { stdio: ["pipe", "pipe", "ignore"] });
  const [line] = (await Promise.race([once(java.stdout, "data"), once(java, "exit")])) as [Buffer | number];
  if (typeof line === "number") throw new Error(`HDFS does not start: exit code ${line}`);
  return { nameNode: line.toString().trim(), java };
}
