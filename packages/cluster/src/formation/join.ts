import {
  asRingtideError,
  type Clock,
  Deadline,
  hasCode,
  type Logger,
  type Net,
  type NodeId,
  type Random,
  RingtideError,
  randomBelow,
  sleep,
} from "@ringtide/common";
import { decodeMessage, encodeMessage, JoinRequest, JsonText } from "@ringtide/proto";
import { addressText, type FormationRecord, type NodeAddresses } from "../base/members.ts";
import type { ClusterOptions } from "../base/options.ts";
import { checkFormation, checkKnownMembers, type KnownMembers } from "./identity.ts";
import { connectMeta, helloOf, type SelfDescription } from "./seed-formation.ts";

/** The data that a node needs to start as a member of a running cluster. Sent as JSON. */
export interface JoinResponse {
  readonly formation: FormationRecord;
  readonly node: NodeId;
  readonly known: KnownMembers;
  /** The generations that the member knows, by node UUID. Sent since 0.5.0; older nodes ignore it. */
  readonly ages?: Readonly<Record<string, number>>;
}

export interface JoinOptions {
  readonly self: SelfDescription;
  readonly selfAddresses: NodeAddresses;
  readonly location?: string | undefined;
  /** Any members of the cluster. */
  readonly seeds: readonly NodeAddresses[];
  /** This node replaces the member with the same addresses, whose data directory is lost. */
  readonly replace: boolean;
  readonly net: Net;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly signal: AbortSignal;
  readonly unresolvedOf?: ClusterOptions["unresolvedOf"];
}

/** Joining is a write to the meta group, which may first have to elect a leader. */
const ASK_TIMEOUT_MS = 15_000;
const PAUSE_MS = 500;
/** How long to wait for unreachable seeds or for a leader, once all seed host names resolve. */
const MAX_WAIT_MS = 10_000;

/**
 * Asks the members of a running cluster to admit this node, one at a time, starting with a random one. Throws a
 * member's rejection, which names the problem, or the last error if no member could respond.
 */
export async function joinCluster(options: JoinOptions): Promise<JoinResponse> {
  const { clock, logger, signal, random } = options;
  const own = addressText(options.selfAddresses);
  const seeds = options.seeds.filter((seed) => addressText(seed) !== own);
  if (seeds.length === 0)
    throw new RingtideError("CONFIG_CONFLICT", "seed_nodes names no other node: list nodes of the running cluster");
  let deadline = new Deadline(clock, MAX_WAIT_MS);
  const start = randomBelow(random, seeds.length);
  for (let attempt = 0; ; attempt++) {
    const seed = seeds[(start + attempt) % seeds.length] as NodeAddresses;
    try {
      return await ask(seed, options);
    } catch (error) {
      signal.throwIfAborted();
      const known = asRingtideError(error);
      const { code, message } = known;
      const unresolved = known.spec.retryable ? ((await options.unresolvedOf?.(seeds)) ?? []) : [];
      if (unresolved.length > 0) deadline = new Deadline(clock, MAX_WAIT_MS);
      // A cluster that this node has waited for may have only just formed, and not agreed on its version yet.
      const mayPass = known.spec.retryable || (code === "UNSUPPORTED" && attempt > 0);
      if (!mayPass || deadline.isOver) throw new RingtideError(code, `${addressText(seed)}: ${message}`);
      if (!unresolved.includes(seed.host))
        logger.warn("join request failed; trying the next seed", {
          code,
          seed: addressText(seed),
          reason: message,
        });
    }
    await sleep(clock, PAUSE_MS, signal);
  }
}

async function ask(
  seed: NodeAddresses,
  { self, selfAddresses, location, replace, net, signal }: JoinOptions,
): Promise<JoinResponse> {
  const connection = connectMeta(net, seed, self);
  try {
    const addresses = JSON.stringify({ ...selfAddresses, location });
    const request = encodeMessage(JoinRequest, { hello: helloOf(self), addresses, replace });
    const reply = await connection.unary("Join", request, { timeoutMs: ASK_TIMEOUT_MS, signal });
    const answer = JSON.parse(decodeMessage(JsonText, reply, "join response").json) as JoinResponse;
    const source = `response of ${addressText(seed)}`;
    checkFormation(answer.formation, source);
    checkKnownMembers(answer.known, source);
    return answer;
  } catch (error) {
    if (hasCode(error, "UNSUPPORTED"))
      throw new RingtideError("UNSUPPORTED", `${error.message}; all nodes of the cluster have to be updated first`);
    throw error;
  } finally {
    connection.close();
  }
}
