import { execFileSync } from "node:child_process";
import { packDirectory } from "../support/archive.ts";

interface ReportedNode {
  readonly rpc: string;
  readonly http: string;
  readonly sync: string;
}

/** A local cluster that is run by the scripts of a checked-out release. */
export class ReleasedCluster {
  readonly directory: string;
  readonly nodes: readonly ReportedNode[];
  readonly #checkout: string;

  /** Starts the cluster. Each setting has the form KEY=VALUE. */
  constructor(checkout: string, directory: string, nodes: number, settings: readonly string[]) {
    this.#checkout = checkout;
    this.directory = directory;
    const report = this.launch("start", "--nodes", `${nodes}`, ...settings.flatMap((one) => ["--set", one]), "--json");
    this.nodes = (JSON.parse(report.trimEnd().split("\n").at(-1) ?? "") as { nodes: ReportedNode[] }).nodes;
  }

  get addresses(): string[] {
    return this.nodes.map(({ rpc }) => rpc);
  }

  /** Runs a script of the release and returns its output. */
  run(script: string, ...args: readonly string[]): string {
    return execFileSync(`${this.#checkout}/sbin/${script}`, args, { encoding: "utf8" });
  }

  launch(...args: readonly string[]): string {
    return this.run("local-cluster.sh", ...args, "--dir", this.directory);
  }

  kill(): void {
    for (let number = 1; number <= this.nodes.length; number++) this.launch("kill", `${number}`);
  }

  pack(archive: string): void {
    // With time.json, the nodes would doubt the clock of a test that opens the archive months later.
    packDirectory(this.directory, archive, ["run", "time.json", "node.log", "LOCK", "LOG", "LOG.old"]);
  }
}
