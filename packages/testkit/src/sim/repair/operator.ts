import { operate } from "@ringtide/client";
import { groupName, hasCode, type Net, parseAddress, RingtideError } from "@ringtide/common";
import type { JobOrder, NamedCommand, OperatorCommandName, OperatorResponse, VerifyReport } from "@ringtide/proto";
import type { SimCluster } from "../sim-cluster.ts";
import { clientAddress } from "../sim-config.ts";
import type { SimNode } from "../sim-node.ts";
import { CORRECT, GROUP, STEP_LIMIT_MS, stateOf } from "./faulty-group.ts";

/** A replica that needs a snapshot cannot be a source, even if it is the correct one. */
function isCurrent(node: SimNode): boolean {
  const raft = node.node?.cluster.replica(GROUP)?.raft;
  return stateOf(node) !== undefined && (raft?.serves === true || raft?.status().role === "leader");
}

/** Runs only the commands that `doctor` names. Where it has to choose a node, it knows which ones are correct. */
export class Operator {
  /** What the commands printed, for the report of a failure. */
  readonly transcript: string[] = [];
  hasDecided = false;
  hasAcceptedLoss = false;
  readonly #cluster: SimCluster;
  readonly #net: Net;
  readonly #onChosen: (node: SimNode) => void;

  constructor(cluster: SimCluster, onChosen: (node: SimNode) => void) {
    this.#cluster = cluster;
    this.#net = cluster.addClientProcess().net;
    this.#onChosen = onChosen;
  }

  verify(isAdvanced: boolean): Promise<VerifyReport> {
    return this.#run({ do: "verify", isAdvanced });
  }

  /** A command may be refused, or its node may crash. The caller checks the outcome, and calls again. */
  async followDoctor(): Promise<void> {
    const { problems = [] } = (await this.attempt(this.#run({ do: "doctor" }))) ?? {};
    const relevant = problems.filter(({ text }) => text.includes(groupName(GROUP)));
    this.transcript.push(`doctor: ${relevant.map(({ problem }) => problem).join()}`);
    const advice = relevant.map((problem) => problem.advice).join("\n");
    if (advice.includes("repair --accept-loss FILE") && (await this.attempt(this.#acceptLoss()))) return;
    const [command, node, from] = /repair(?= --f)(?: --full --node (\d+))?(?: --from (\w+))?/.exec(advice) ?? [];
    if (command === undefined) return;
    const order: JobOrder = node === undefined ? { kind: "partial" } : { kind: "full", node: Number(node) };
    await this.attempt(this.#repair(advice.includes("--group") ? { ...order, group: groupName(GROUP) } : order, from));
  }

  /** Records the error of a command in the transcript. */
  async attempt<T>(command: Promise<T>): Promise<T | undefined> {
    try {
      return await command;
    } catch (error) {
      if (!(error instanceof RingtideError)) throw error;
      this.transcript.push(`${error.code}: ${error.message}`);
      return undefined;
    }
  }

  async #repair(order: JobOrder, from: string | undefined): Promise<void> {
    this.hasDecided = true;
    const source = from === undefined ? undefined : this.#choose(from);
    const command = { ...order, ...(source !== undefined && { from: source }) };
    this.transcript.push(JSON.stringify(command));
    this.#cluster.checks.differences.decide(GROUP);
    try {
      await this.#run({ do: "beginJob", ...command });
    } catch (error) {
      if (!hasCode(error, "REPLICA_UNFIT") || !error.message.includes("--allow-damaged")) throw error;
      await this.#run({ do: "beginJob", ...command, allowsDamaged: true });
    }
  }

  /** `from` is a node id, or the placeholder NODE. */
  #choose(from: string): number | undefined {
    const candidates = this.#cluster.nodes.filter((one) =>
      from === "NODE" ? isCurrent(one) : one.node?.cluster.self === Number(from),
    );
    const chosen = candidates.find((one) => stateOf(one) === CORRECT) ?? candidates[0];
    if (chosen !== undefined) this.#onChosen(chosen);
    return chosen?.node?.cluster.self;
  }

  async #acceptLoss(): Promise<boolean> {
    const replicas = (await this.verify(false)).groups.flatMap((group) => group.replicas);
    const file = replicas.flatMap(({ problems }) => problems).find(({ kind }) => kind === "damaged")?.file;
    if (file === undefined) return false;
    this.hasDecided = true;
    this.hasAcceptedLoss = true;
    const accept = async (losesOthers: boolean): Promise<void> => {
      const { lossId } = await this.#run({ do: "acceptLoss", file, losesOthers });
      await this.#run({ do: "acceptLoss", file, losesOthers, lossId });
      this.transcript.push(`accepted the loss of ${file}`);
    };
    try {
      await accept(false);
    } catch (error) {
      if (!hasCode(error, "LOSS_REFUSED")) throw error;
      // For this error, nodetool names --lose-what-other-nodes-have.
      await accept(true);
    }
    return true;
  }

  #run<Name extends OperatorCommandName>(command: NamedCommand<Name>): Promise<OperatorResponse<Name>> {
    const { name } = this.#cluster.nodes.find(({ state }) => state === "runs") ?? this.#cluster.node(0);
    const response = operate(parseAddress(clientAddress(name)), command, { net: this.#net });
    return this.#cluster.runFor(response, STEP_LIMIT_MS);
  }
}
