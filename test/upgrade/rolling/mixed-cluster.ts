import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import * as today from "@ringtide/client";
import { NEWEST_CLUSTER_VERSION } from "@ringtide/cluster";
import { eventually, HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { expect } from "vitest";
import type { NodeProcess, Version } from "../../robustness/support/node-process.ts";
import { connectPinned } from "../../robustness/support/pinned-session.ts";
import { caughtUp, statusOf } from "../../support/cluster.ts";
import { portsFor } from "../../support/ports.ts";
import { type Finished, runScript } from "../../support/scripts.ts";
import { Fleet } from "../support/fleet.ts";
import { Hosts, rowsOfHosts } from "../support/hosts.ts";
import { Load } from "../support/load.ts";
import { compareNodes } from "../support/mixed-state.ts";
import { Pace } from "../support/pace.ts";
import { hasSwitchedTo, nodesOfRelease, SEEDS } from "../support/released-nodes.ts";
import { type Client, ReleasedPrograms } from "../support/released-programs.ts";
import { PREVIOUS } from "../support/releases.ts";
import { Sensors } from "../support/sensors.ts";

/** Three nodes of the previous release, under load from both its client library and the current one. */
export class MixedCluster {
  /** The nodes also receive line protocol and MQTT. */
  readonly hasSensors: boolean;
  readonly home = mkdtempSync(join(tmpdir(), "ringtide-test-"));
  readonly nodes: NodeProcess[] = [];
  readonly loads: Load[] = [];
  readonly hosts = new Hosts();
  /** Stops the programs that run beside the cluster across several tests. */
  readonly beforeEnd: (() => unknown)[] = [];
  readonly #programs = new ReleasedPrograms(PREVIOUS.commit);
  readonly #pace = new Pace();
  readonly #report: string[] = [];
  readonly #beginMs = performance.now();
  #fleet: Fleet | undefined;
  #sensors: readonly Sensors[] = [];
  #joining: NodeProcess | undefined;

  constructor({ hasSensors = false } = {}) {
    this.hasSensors = hasSensors;
  }

  releasedClient(): Promise<Client> {
    return this.#programs.client();
  }

  async end(): Promise<void> {
    for (const load of this.loads) load.abandon();
    this.#fleet?.abandon();
    this.hosts.abandon();
    for (const sensors of this.#sensors) sensors.abandon();
    for (const stop of this.beforeEnd.toReversed()) await stop();
    await Promise.all(this.nodes.map((node) => node.kill()));
    rmSync(this.home, { recursive: true, force: true });
    this.#programs.remove();
    console.log(this.#report.join("\n"));
  }

  /** The rejected requests and wrong results of all loads so far. */
  get failures(): string[] {
    const ofLoads = this.loads.flatMap(({ refused, wrong }) => [...refused, ...wrong]);
    const ofSensors = this.#sensors.flatMap(({ failures }) => failures);
    return [...ofLoads, ...(this.#fleet?.failures ?? []), ...this.hosts.refused, ...ofSensors];
  }

  get addresses(): string[] {
    return this.nodes.map(({ rpc }) => rpc);
  }

  get seeds(): [NodeProcess, NodeProcess, NodeProcess] {
    return this.nodes.slice(0, SEEDS) as [NodeProcess, NodeProcess, NodeProcess];
  }

  async start(): Promise<[NodeProcess, NodeProcess, NodeProcess]> {
    const ports = await portsFor(SEEDS + 1);
    this.nodes.push(...nodesOfRelease(this.#programs, this.home, ports));
    this.#joining = this.nodes.pop();
    await Promise.all(this.nodes.map((node) => this.#startNode(node, "released")));
    const released = await this.#programs.client();
    this.#fleet = new Fleet({ old_client: released, new_client: today }, this.#pace);
    await this.#fleet.start(released, this.addresses);
    await this.#askFleet();
    this.loads.push(
      await Load.start("old_client", released, this.addresses, this.#pace),
      await Load.start("new_client", today, this.addresses.toReversed(), this.#pace),
    );
    await this.hosts.start([released, today], this.addresses, this.#pace);
    if (this.hasSensors) this.#sensors = Sensors.start(this.nodes, this.#pace);
    await this.#sensorsProgress();
    return this.seeds;
  }

  #startNode(node: NodeProcess, version: Version, flags: readonly string[] = []): Promise<void> {
    return node.startAs(version, [...(this.hasSensors ? ["--mqtt_port", String(node.spec.ports.mqtt)] : []), ...flags]);
  }

  /** Ensures that the sensors write to the cluster in its current state, however fast the test's steps are. */
  async #sensorsProgress(): Promise<void> {
    await Promise.all(this.#sensors.map((sensors) => sensors.progress()));
  }

  /** Pauses the sensors during `work`, so that only its own messages change the counters of the protocols. */
  async withoutSensors(work: () => Promise<void>): Promise<void> {
    const { promise: done, resolve } = Promise.withResolvers<void>();
    await Promise.all(this.#sensors.map((sensors) => sensors.pauseUntil(done)));
    await work().finally(resolve);
  }

  /** Checks at every node what line protocol and MQTT have written so far. */
  async checkSensors(): Promise<void> {
    for (const sensors of this.#sensors) {
      for (const address of this.addresses) await sensors.expectAllAt(address);
      this.say(sensors.summary);
    }
  }

  /** Adds a step to the report that the test prints. */
  say(what: string): void {
    const rows = this.loads.reduce((sum, load) => sum + load.rows, 0);
    const seconds = ((performance.now() - this.#beginMs) / 1000).toFixed(1);
    this.#report.push(`${seconds.padStart(5)} s  ${what}; ${rows} rows so far`);
  }

  async replace(node: NodeProcess, by: Version, flags: readonly string[] = []): Promise<void> {
    this.#pace.isClusterChanging = true;
    await caughtUp(this.addresses);
    await node.stop();
    expect((await node.ended).code).toBe(0);
    await this.#startNode(node, by, flags);
    await caughtUp(this.addresses);
    await this.#sensorsProgress();
    this.#pace.isClusterChanging = false;
    const program = by === "today" ? "today" : PREVIOUS.number;
    this.say(`node ${this.nodes.indexOf(node) + 1} runs again, with the program of ${program}`);
  }

  /** Upgrades those of the first `count` nodes that still run the release. After the last node, finishes the upgrade. */
  async upgradeFirst(count: number): Promise<void> {
    const released = this.seeds.slice(0, count).filter(({ version }) => version === "released");
    for (const node of released) await this.replace(node, "today");
    const isLast = count === SEEDS && released.length > 0;
    if (isLast && PREVIOUS.clusterVersion < NEWEST_CLUSTER_VERSION) await this.finishesUpgrade();
  }

  /** Waits, with the loads at full rate, until the cluster has switched to the newest cluster version. */
  async finishesUpgrade(): Promise<void> {
    this.#pace.isClusterChanging = true;
    await eventually("the cluster uses what is new", () => hasSwitchedTo(NEWEST_CLUSTER_VERSION, this.nodes));
    await this.#sensorsProgress();
    this.#pace.isClusterChanging = false;
  }

  /** Runs the mixed cases and the fleet queries at every member. */
  async compare(step: string): Promise<void> {
    const asked = await Promise.all(
      this.nodes.map(async (node) => ({ node, session: await connectPinned(node.rpc, HANG_LIMIT_MS) })),
    );
    const { differences, answers } = await compareNodes(step, asked);
    await Promise.all(asked.map(({ session }) => session.close()));
    expect(differences.join("\n\n")).toBe("");
    this.say(`${answers} answers are the same at ${this.nodes.map((node) => node.version).join(", ")}`);
    await this.#askFleet();
  }

  async #askFleet(): Promise<void> {
    const fleet = this.#fleet as Fleet;
    await fleet.askEverywhere(this.addresses);
    expect(fleet.failures).toEqual([]);
    this.say(`${fleet.answers} answers over the fleet were correct`);
  }

  /** Polls, because a node that responds slowly is shown without a version. */
  showsVersions(asked: NodeProcess, versions: readonly unknown[]): Promise<void> {
    return eventually(`node ${this.nodes.indexOf(asked) + 1} shows the versions ${versions.join()}`, async () => {
      const shown = (await statusOf([asked.rpc])).nodes.map((node) => node.version);
      return isDeepStrictEqual(shown, versions);
    });
  }

  backUp(at: NodeProcess): Promise<Finished> {
    return runScript("backup.sh", ["--to", join(this.home, "backups"), "-h", at.rpc]);
  }

  /** Adds a fourth node, which runs the current version. */
  async join(): Promise<NodeProcess> {
    const joining = this.#joining as NodeProcess;
    this.#pace.isClusterChanging = true;
    this.nodes.push(joining);
    await this.#startNode(joining, "today");
    await eventually("the groups have split, and replicas have moved to the node that joined", async () => {
      const { groups } = await statusOf([joining.rpc]);
      const [, ...own] = groups.filter(({ replicas }) => replicas.some(({ node, serves }) => node === 4 && serves));
      return own.length * SEEDS >= groups.length;
    });
    this.#pace.isClusterChanging = false;
    this.say("a node has joined");
    return joining;
  }

  /** Stops the loads, and checks every row that they wrote. */
  async stopLoads(): Promise<void> {
    await this.#fleet?.stop();
    for (const load of this.loads) await load.stop();
    await this.hosts.stop();
    for (const sensors of this.#sensors) await sensors.stop();
    await this.checkSensors();
    for (const address of this.addresses) this.hosts.expectAll(await rowsOfHosts(address), this.hosts.rounds);
    this.#report.push(`hosts: ${this.hosts.rounds} rounds, ${this.hosts.refused.length} refused`);
    for (const { name, rows, rounds, reads, refused, wrong, longestPauseMs } of this.loads)
      this.#report.push(
        `${name}: ${rows + 2 * rounds} rows, ${refused.length} refused; ${reads} reads, ${wrong.length} wrong answers; ` +
          `longest wait for a write ${Math.round(longestPauseMs)} ms`,
      );
  }
}
