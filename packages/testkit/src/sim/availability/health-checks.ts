import {
  type NamedCommand,
  type OperatorCommandName,
  type OperatorResponse,
  operate,
  type SiteReport,
} from "@ringtide/client";
import { type GroupNumber, groupName, META_GROUP, type NodeId } from "@ringtide/common";
import type { Process } from "../../ports/world.ts";
import { Violation } from "../checks/violation.ts";
import type { Coverage } from "../coverage.ts";
import type { SimCluster } from "../sim-cluster.ts";
import { seedAddress } from "../sim-config.ts";
import type { SimNode } from "../sim-node.ts";
import type { Caller } from "./callers.ts";

const FAILING_MS = 10_000;
const DOCTOR_LIMIT_MS = 30_000;
/**
 * Problems of the simulated configuration, which would hide that `doctor` has found nothing else. The second says that
 * default_replica_num differs from the replication factor.
 */
const ALWAYS_REPORTED: readonly string[] = ["no-password", "replicas-differ"];

export interface Diagnosis {
  /** The names of the problems and notes. */
  readonly findings: readonly string[];
  readonly tolerableFailures: number;
}

/** Runs `nodetool doctor`, and compares what it says with the true state of the machines and the network. */
export class HealthChecks {
  readonly #cluster: SimCluster;
  readonly #coverage: Coverage;
  readonly #operator: Process;

  constructor(cluster: SimCluster, coverage: Coverage) {
    this.#cluster = cluster;
    this.#coverage = coverage;
    this.#operator = cluster.addClientProcess();
  }

  /** Sends an operator's command to a node. */
  operate<Name extends OperatorCommandName>(
    { name }: SimNode,
    command: NamedCommand<Name>,
  ): Promise<OperatorResponse<Name>> {
    const address = { host: name, port: seedAddress(name).clientPort };
    return this.#cluster.runFor(operate(address, command, { net: this.#operator.net }), DOCTOR_LIMIT_MS);
  }

  async check(at: SimNode, callers: readonly Caller[] = []): Promise<Diagnosis> {
    const report = await this.operate(at, { do: "doctor" });
    const { tolerableFailures = 0 } = report;
    const problems = report.problems.map(({ problem }) => problem).filter((name) => !ALWAYS_REPORTED.includes(name));
    this.#coverage.add(`doctor: ${tolerableFailures} may fail`);
    const failing = callers.find(({ waitingMs }) => waitingMs >= FAILING_MS);
    if (failing !== undefined) {
      this.#coverage.add("doctor while callers fail");
      if (problems.length === 0)
        throw new Violation("doctor reports an outage", `${failing.name} fails, and ${at.name} finds nothing wrong`);
    }
    if (tolerableFailures > 0) this.#requireTolerated(at, tolerableFailures);
    this.#requireSitesTolerated(at, report.sites ?? []);
    const notes = report.remarks?.map(({ remark }) => remark) ?? [];
    return { findings: [...problems, ...notes], tolerableFailures };
  }

  #requireTolerated(at: SimNode, failures: number): void {
    for (const lost of subsets(this.#cluster.nodes, failures)) {
      const [stopped] = this.#stoppedWithout(at, lost);
      if (stopped === undefined) continue;
      throw new Violation(
        "as many nodes may fail as doctor says",
        `${at.name} says ${failures}, but ${groupName(stopped)} needs ${lost.map(({ name }) => name).join(" or ")}`,
      );
    }
  }

  #requireSitesTolerated(at: SimNode, sites: readonly SiteReport[]): void {
    // A new cluster learns the locations within seconds. Until then, doctor notes that some are missing.
    if (sites.flatMap(({ nodes }) => nodes).length < this.#cluster.nodes.length) return;
    for (const { site, wouldStop } of sites) {
      const lost = this.#cluster.nodes.filter((node) => siteOf(node) === site);
      const omitted = this.#stoppedWithout(at, lost).find((group) => !wouldStop.includes(groupName(group)));
      if (omitted !== undefined)
        throw new Violation(
          "doctor names the groups that need a site",
          `${at.name} omits ${groupName(omitted)} for ${site}`,
        );
    }
  }

  /** In a healthy cluster at rest, no group may depend on one site, unless every choice of nodes does. */
  checkPlacement(at: SimNode, replicas: number): void {
    const sites = Map.groupBy(this.#cluster.nodes, siteOf);
    const minority = Math.floor((replicas - 1) / 2);
    const placeable = [...sites.values()].reduce((sum, nodes) => sum + Math.min(minority, nodes.length), 0);
    if (placeable < replicas) return;
    this.#coverage.add("a placement survives any site");
    for (const [site, lost] of sites) {
      const [stopped] = this.#stoppedWithout(at, lost);
      if (stopped !== undefined)
        throw new Violation("groups survive the loss of a site", `${groupName(stopped)} needs ${site}`);
    }
  }

  #stoppedWithout(at: SimNode, lost: readonly SimNode[]): readonly GroupNumber[] {
    const dataGroups = at.node?.cluster.metaState.table.groups.map(({ group }) => group) ?? [];
    const left = this.#cluster.nodes.filter((node) => !lost.includes(node) && works(node));
    return [META_GROUP, ...dataGroups].filter((group) => !left.some((one) => this.#canLead(one, group, left)));
  }

  /** Whether a majority of the voters, by the candidate's own log, are among `left` and connected to it. */
  #canLead(candidate: SimNode, group: GroupNumber, left: readonly SimNode[]): boolean {
    const statusOf = ({ node }: SimNode) => node?.cluster.replica(group)?.raft.status();
    const status = statusOf(candidate);
    if (status === undefined || !status.configuration.voters.includes(status.self)) return false;
    const votes = left
      .filter(
        (node) =>
          statusOf(node)?.mayVote && this.#connects(candidate, node, group) && this.#connects(node, candidate, group),
      )
      .map((node) => statusOf(node)?.self);
    const hasMajority = (voters: readonly NodeId[]) =>
      voters.length === 0 || voters.filter((voter) => votes.includes(voter)).length * 2 > voters.length;
    return hasMajority(status.configuration.voters) && hasMajority(status.configuration.votersOutgoing);
  }

  #connects(from: SimNode, to: SimNode, group: GroupNumber): boolean {
    const port = group === META_GROUP ? to.config.internalMetaPort : to.config.internalDataPort;
    const { network } = this.#cluster.world;
    if (Number.isFinite(network.mtuBytes(from.name, to.name))) return false;
    return !network.isBlocked({ from: from.name, to: to.name, listener: `${to.name}:${port}` });
  }
}

function siteOf({ config }: SimNode): string {
  return config.location.split("/")[0] as string;
}

function works({ state, isPaused, machine }: SimNode): boolean {
  return state === "runs" && !isPaused && !machine.disk.device.isStalled;
}

function subsets<T>(items: readonly T[], size: number): readonly (readonly T[])[] {
  if (size === 0) return [[]];
  return items.flatMap((item, at) => subsets(items.slice(at + 1), size - 1).map((rest) => [item, ...rest]));
}
