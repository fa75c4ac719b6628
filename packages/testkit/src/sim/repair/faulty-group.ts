import type { RunningCluster } from "@ringtide/cluster";
import { assert, dataGroup, type NodeId, type RequestId, utf8Bytes } from "@ringtide/common";
import { encodeCommand, type ReplicaStorage } from "@ringtide/engine";
import type { SimCluster } from "../sim-cluster.ts";
import type { SimNode } from "../sim-node.ts";
import type { Condition, RepairCase } from "./cases.ts";

export const GROUP = dataGroup(1, 0);
export const RETAINED_ENTRIES = 12;
export const STEP_LIMIT_MS = 90_000;

const DEVICE = "root.a.d";
/** The one row of this series is in another series on a wrong replica, so the schema shows whose state a replica has. */
export const CORRECT = "correct";
/** The series of all other rows. */
const FILLER = "filler";
/** An offset in the first block of a data file. */
const DAMAGED_BYTE = 20;

export function storageOf({ node }: SimNode): ReplicaStorage | undefined {
  return node?.cluster.replica(GROUP)?.storage;
}

/** Returns CORRECT or the name of a wrong state. Undefined while the replica is down, or has not applied that row. */
export function stateOf(node: SimNode): string | undefined {
  const series = storageOf(node)?.schema.ofDevice(DEVICE);
  return series?.find(({ measurement }) => measurement !== FILLER)?.measurement;
}

/** A restarted node can become the leader during a write, and only a write with a session is retried then. */
function requestOf(time: number, retry = false): RequestId {
  return { session: 1, sequence: time + 1, acknowledged: time, retry };
}

function insert(measurement: string, time: number, value = 0, retry = false): Uint8Array {
  const values = [{ kind: "integer", value: BigInt(value) } as const];
  const rows = [{ device: DEVICE, time: BigInt(time), measurements: [measurement], values }];
  return encodeCommand(requestOf(time, retry), { kind: "insertRows", rows });
}

/** Writes to one data group, and brings its replicas into the conditions of a case. */
export class FaultyGroup {
  /** The number of acknowledged points. */
  points = 0;
  readonly #cluster: SimCluster;
  readonly #faults: RepairCase;

  constructor(cluster: SimCluster, faults: RepairCase) {
    this.#cluster = cluster;
    this.#faults = faults;
  }

  nodesThatAre(condition: Condition): readonly SimNode[] {
    return this.#faults.conditions.flatMap((one, i) => (one === condition ? [this.#cluster.node(i)] : []));
  }

  get running(): readonly SimNode[] {
    return this.#cluster.nodes.filter(({ state }) => state === "runs");
  }

  /** Leaves the nodes that are behind or down stopped. */
  async injectFaults(): Promise<void> {
    const { damage, wrongness } = this.#faults;
    for (const _replica of this.#faults.conditions) await this.writeFile();
    for (const node of this.nodesThatAre("behind")) {
      node.kill();
      await this.truncateLogs();
    }
    // Lets the comparison after a leader change pass, which would find some faults before the others exist.
    await this.#cluster.run(3000);
    await this.#diverge();
    if (wrongness === "stored") for (const node of this.nodesThatAre("wrong")) await this.#changeRecord(node);
    for (const [i, node] of this.nodesThatAre("damaged").entries()) {
      const position = { separate: i, newest: -1, compacted: 0 }[damage ?? "separate"];
      const file = storageOf(node)?.files().at(position);
      node.machine.disk.flipBit(`/data/groups/${GROUP}/${file?.name}`, DAMAGED_BYTE);
      node.node?.cluster.clearCaches();
    }
    if (damage === "compacted") await this.#compact();
    for (const node of this.nodesThatAre("down")) node.kill();
  }

  async writeFile(measurement = FILLER): Promise<void> {
    await this.#write(measurement);
    await this.#atLeader(({ coordinator }) => coordinator.flush(GROUP));
    const checkpoints = (): number[] => this.running.map((node) => storageOf(node)?.checkpointIndex ?? 0);
    await this.#cluster.runUntil(() => new Set(checkpoints()).size === 1, STEP_LIMIT_MS, "all replicas flush");
  }

  /** Writes until a replica that is stopped now needs a snapshot. */
  async truncateLogs(): Promise<void> {
    const logs = () => this.running.flatMap(({ node }) => node?.cluster.replica(GROUP)?.raft.status() ?? []);
    const nextIndex = Math.max(...logs().map(({ lastIndex }) => lastIndex)) + 1;
    for (let row = 0; row < 3 * RETAINED_ENTRIES; row++) await this.#write(FILLER);
    await this.writeFile();
    const areTruncated = (): boolean => logs().every(({ firstIndex }) => firstIndex > nextIndex);
    await this.#cluster.runUntil(areTruncated, STEP_LIMIT_MS, "the logs are truncated");
  }

  async #write(measurement: string): Promise<void> {
    const payload = (retry: boolean): Uint8Array => insert(measurement, this.points, 0, retry);
    await this.#atLeader(({ coordinator }) => coordinator.write(GROUP, requestOf(this.points), payload));
    this.points++;
  }

  async #atLeader(work: (leader: RunningCluster) => Promise<unknown>): Promise<void> {
    const leader = (): RunningCluster | undefined =>
      this.running.find(({ node }) => node?.cluster.replica(GROUP)?.raft.status().leaderReady)?.node?.cluster;
    await this.#cluster.runUntil(() => leader() !== undefined, STEP_LIMIT_MS, "the group has a leader");
    await this.#cluster.runFor(work(leader() as RunningCluster), STEP_LIMIT_MS);
  }

  async #diverge(): Promise<void> {
    const { wrongness } = this.#faults;
    const { checks, nodes } = this.#cluster;
    const isWrong = (id: NodeId): boolean =>
      nodes.some((node) => checks.idOf(node) === id && (stateOf(node) ?? CORRECT) !== CORRECT);
    if (this.nodesThatAre("wrong").length > 0) checks.differences.plantSeveral(GROUP, isWrong);
    for (const node of wrongness === "stored" ? [] : this.nodesThatAre("wrong")) {
      const storage = storageOf(node);
      assert(storage !== undefined, `${node.name} has a replica`);
      const apply = storage.apply.bind(storage);
      const value = 1 + this.#cluster.nodes.indexOf(node);
      const payload =
        wrongness === "alike" ? insert("wrong", this.points, 1) : insert(`wrong${value}`, this.points, value);
      storage.apply = (index) => {
        storage.apply = apply;
        return apply(index, payload);
      };
    }
    await this.writeFile(CORRECT);
  }

  async #changeRecord(node: SimNode): Promise<void> {
    const rename = async (): Promise<void> => {
      const kv = await node.machine.start().openKv("/data/kv");
      for await (const [key, value] of kv.entries({})) {
        const at = Buffer.from(value).indexOf(CORRECT);
        if (at < 0) continue;
        const changed = value.slice();
        changed.set(utf8Bytes("corrupt"), at);
        await kv.write([{ op: "put", key, value: changed }], { sync: true });
      }
      await kv.close();
    };
    node.kill();
    await this.#cluster.runFor(rename(), STEP_LIMIT_MS);
    node.kill();
    node.start();
    await this.#cluster.runUntil(() => stateOf(node) === "corrupt", STEP_LIMIT_MS, "the changed record is loaded");
  }

  async #compact(): Promise<void> {
    // A damaged leader cannot finish the request, so the outcome is read from the replicas instead.
    this.running[0]?.node?.cluster.coordinator.compactFiles(GROUP, true).catch(() => undefined);
    const hasTried = (node: SimNode): boolean =>
      storageOf(node)?.files().length === 1 || storageOf(node)?.damagedFiles().length === 1;
    await this.#cluster.runUntil(() => this.running.every(hasTried), STEP_LIMIT_MS, "the replicas compact");
  }
}
