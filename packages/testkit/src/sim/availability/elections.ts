import { watchLogs } from "../plain-cluster.ts";
import type { SimCluster } from "../sim-cluster.ts";

/** One term of a group. A leadership transfer is an election too. */
export interface Election {
  readonly group: string;
  readonly startMs: number;
  /** The node that led the group before. */
  readonly previous: string | undefined;
  readonly candidates: Set<string>;
  winner: string | undefined;
}

/** Records the elections of all groups from the nodes' logs. */
export class Elections {
  readonly #byTerm = new Map<string, Election>();
  readonly #leaders = new Map<string, string>();

  constructor(cluster: SimCluster) {
    watchLogs(cluster, ({ process, message, fields }) => {
      const { role, term } = fields;
      if (message !== "leader changed" || (role !== "candidate" && role !== "leader")) return;
      const group = String(fields["group"]);
      const key = `${group} ${String(term)}`;
      const election = this.#byTerm.get(key) ?? {
        group,
        startMs: cluster.world.nowMs,
        previous: this.#leaders.get(group),
        candidates: new Set<string>(),
        winner: undefined,
      };
      this.#byTerm.set(key, election);
      election.candidates.add(process);
      if (role !== "leader") return;
      election.winner = process;
      this.#leaders.set(group, process);
    });
  }

  since(startMs: number): readonly Election[] {
    return [...this.#byTerm.values()].filter((election) => election.startMs >= startMs);
  }

  /** The most terms that any one group has lost between these times because several candidates shared the votes. */
  splitVotes(startMs: number, endMs: number): number {
    const split = this.since(startMs).filter(
      (election) => election.startMs <= endMs && election.winner === undefined && election.candidates.size > 1,
    );
    return Math.max(0, ...Array.from(Map.groupBy(split, ({ group }) => group).values(), ({ length }) => length));
  }
}
