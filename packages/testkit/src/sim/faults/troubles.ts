import type { DiskFailure } from "../../ports/disk/disk-device.ts";
import type { MessageFaults } from "../../ports/net/medium.ts";
import type { SimCluster } from "../sim-cluster.ts";
import type { SimNode } from "../sim-node.ts";
import { Overlap, type Undo } from "./overlap.ts";

/** Size of a disk without a limit. */
const ROOMY_BYTES = 1024 ** 4;
const NO_LOSS: MessageFaults = {
  /** The Raft streams, which tolerate lost messages. */
  methods: ["Raft", "Beats"],
  dropChance: 0,
  duplicateChance: 0,
  reorderChance: 0,
  reorderMs: 50,
};

/** Tracks the active network, disk and clock faults. Faults may overlap, so each gets its own undo function. */
export class Troubles {
  readonly #cluster: SimCluster;
  readonly #cuts: Overlap<string, true>;
  readonly #delays: Overlap<string, number>;
  readonly #mtus: Overlap<string, number>;
  readonly #losses = new Set<Partial<MessageFaults>>();
  readonly #clocks = new Overlap<SimNode, number>(({ machine }, rate) => machine.setClockRate(rate ?? 1));
  readonly #appliedErrorsMs = new Map<SimNode, number>();
  readonly #clockErrors = new Overlap<SimNode, number>((node, errorMs = 0) => {
    node.machine.jumpWall(errorMs - (this.#appliedErrorsMs.get(node) ?? 0));
    this.#appliedErrorsMs.set(node, errorMs);
  });
  readonly #slow = new Overlap<SimNode, number>(({ machine }, factor) => machine.disk.device.slow(factor ?? 1));
  readonly #stalled = new Overlap<SimNode, true>(({ machine }, isStalled) => {
    if (isStalled) machine.disk.device.stall();
    else machine.disk.device.release();
  });
  readonly #full = new Overlap<SimNode, number>(({ machine }, totalBytes) => {
    machine.disk.totalBytes = totalBytes ?? ROOMY_BYTES;
  });
  /** Records until when each disk had a fault: Infinity while it has one. */
  readonly #badDisks = new Overlap<SimNode, true>((node, isBad) =>
    this.#badUntilMs.set(node, isBad ? Number.POSITIVE_INFINITY : this.#cluster.world.nowMs),
  );
  readonly #badUntilMs = new Map<SimNode, number>();

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
    const { network } = cluster.world;
    const ends = (way: string) => way.split(">") as [string, string];
    this.#cuts = new Overlap((way, isCut) => {
      if (isCut) network.cut(...ends(way));
      else network.heal(...ends(way));
    });
    this.#mtus = new Overlap((way, bytes) => network.limitMtu(...ends(way), bytes ?? Number.POSITIVE_INFINITY));
    this.#delays = new Overlap((way, extraMs) => network.delay(...ends(way), extraMs ?? 0));
  }

  /** Blocks everything that `from` sends to `to`. */
  cut(from: string, to: string): Undo {
    return this.#cuts.begin(`${from}>${to}`, true);
  }

  /** Blocks everything between two sets of machines. */
  part(these: readonly string[], those: readonly string[]): Undo {
    return together(these.flatMap((a) => those.flatMap((b) => [this.cut(a, b), this.cut(b, a)])));
  }

  blockPort(from: string, to: string, port: number): Undo {
    return this.cut(from, `${to}:${port}`);
  }

  limitMtu(from: string, to: string, bytes: number): Undo {
    return this.#mtus.begin(`${from}>${to}`, bytes);
  }

  delay(from: string, to: string, extraMs: number): Undo {
    return this.#delays.begin(`${from}>${to}`, extraMs);
  }

  /** Delays all links between nodes for the rest of the run. */
  delayAll(extraMs: number): void {
    const { nodes } = this.#cluster;
    for (const from of nodes) for (const to of nodes) if (from !== to) this.delay(from.name, to.name, extraMs);
  }

  /** Drops, duplicates or delays Raft messages. */
  loseMessages(faults: Partial<MessageFaults>): Undo {
    this.#losses.add(faults);
    this.#applyLosses();
    return () => {
      if (this.#losses.delete(faults)) this.#applyLosses();
    };
  }

  #applyLosses(): void {
    const { network } = this.#cluster.world;
    let all: MessageFaults | undefined;
    for (const faults of this.#losses) all = { ...(all ?? NO_LOSS), ...faults };
    network.messageFaults = all;
  }

  clockRate(node: SimNode, rate: number): Undo {
    return this.#clocks.begin(node, rate);
  }

  clockError(node: SimNode, errorMs: number): Undo {
    return this.#clockErrors.begin(node, errorMs);
  }

  slowDisk(node: SimNode, factor: number): Undo {
    return this.#badDisk(node, this.#slow.begin(node, factor));
  }

  stallDisk(node: SimNode): Undo {
    return this.#badDisk(node, this.#stalled.begin(node, true));
  }

  fillDisk(node: SimNode, freeBytes: number): Undo {
    return this.#badDisk(node, this.#full.begin(node, node.machine.disk.usedBytes + freeBytes));
  }

  failDisk(node: SimNode, failure: DiskFailure): Undo {
    return this.#badDisk(node, node.machine.disk.device.fail(failure));
  }

  #badDisk(node: SimNode, undo: Undo): Undo {
    return together([undo, this.#badDisks.begin(node, true)]);
  }

  /** True when the node's disk has had a fault at any time since `sinceMs`. */
  hadBadDisk(node: SimNode, sinceMs: number): boolean {
    return (this.#badUntilMs.get(node) ?? Number.NEGATIVE_INFINITY) >= sinceMs;
  }
}

export function together(undos: readonly Undo[]): Undo {
  return () => {
    for (const undo of undos) undo();
  };
}
