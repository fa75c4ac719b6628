import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { atExit } from "../../robustness/support/at-exit.ts";
import { PROJECT, runScript } from "../../support/scripts.ts";
import type { Target } from "./kits.ts";
import { close, encryption, openTunnel } from "./secured.ts";

export interface Node {
  readonly pid: number;
  readonly rpc: string;
  readonly iotdb: string;
  readonly http: string;
  readonly influx: string;
  readonly mqtt: string;
}

/** A cluster in a temporary directory. It is removed when this process exits, even on a signal. */
export class LocalCluster {
  readonly #directory = mkdtempSync(join(tmpdir(), "ringtide-compat-"));
  readonly #removed = atExit(() => this.#remove());
  #nodes: readonly Node[] = [];

  /** `isSecured` enables passwords and TLS. */
  static async start({ isSecured = false, nodes = 3 } = {}): Promise<LocalCluster> {
    const cluster = new LocalCluster();
    const certificates = join(cluster.#directory, "certs");
    const settings = isSecured ? await encryption(certificates) : [];
    await cluster.#script("start", "--nodes", String(nodes), ...settings);
    if (!isSecured) return cluster;
    for (const { iotdb } of cluster.#nodes) openTunnel(iotdb, join(certificates, "ca.crt"));
    await close(cluster.#nodes[0]?.rpc ?? "");
    return cluster;
  }

  get nodes(): readonly Node[] {
    return this.#nodes;
  }

  target(): Target {
    const [first] = this.#nodes;
    return { addresses: this.#nodes.map(({ iotdb }) => iotdb), ...(first && { pid: first.pid, rpc: first.rpc }) };
  }

  /** Restarts the first node after a client has killed it. */
  async revive(): Promise<void> {
    await this.#script("restart", "1");
  }

  stop(): void {
    this.#removed();
    this.#remove();
  }

  #remove(): void {
    execFileSync(join(PROJECT, "sbin/local-cluster.sh"), ["stop", "--dir", this.#directory], { stdio: "ignore" });
    rmSync(this.#directory, { recursive: true, force: true });
  }

  async #script(...args: string[]): Promise<void> {
    const { code, out, err } = await runScript("local-cluster.sh", [...args, "--dir", this.#directory, "--json"]);
    if (code !== 0) throw new Error(`local-cluster.sh ${args.join(" ")}: ${err}`);
    this.#nodes = JSON.parse(out.trim().split("\n").at(-1) ?? "").nodes;
  }
}
