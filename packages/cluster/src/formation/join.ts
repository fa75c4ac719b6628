import {
  asRingtideError,
  type Clock,
  Deadline,
  hasCode,
  type KeyProblem,
  type Logger,
  type Net,
  type NodeId,
  type Random,
  RingtideError,
  randomBelow,
  sleep,
} from "@ringtide/common";
import { decodeMessage, encodeMessage, JoinRequest, JsonText, lacksMethod, Nothing } from "@ringtide/proto";
import { addressText, type FormationRecord, type NodeAddresses } from "../base/members.ts";
import type { ClusterOptions } from "../base/options.ts";
import { checkFormation, checkKnownMembers, type KnownMembers } from "./identity.ts";
import type { Keyring } from "./keyring.ts";
import { requireSupportedRelease } from "./older-release.ts";
import { holdsUpgrade, keyProblemOf, memberRefusal } from "./open-keyring.ts";
import { parseSecrets } from "./secret-file.ts";
import { isWeak, type Secrets } from "./secrets.ts";
import { connectMeta, helloOf, type SelfDescription } from "./seed-formation.ts";

/** The data that a node needs to start as a member of a running cluster. Sent as JSON. */
export interface JoinResponse {
  readonly formation: FormationRecord;
  readonly node: NodeId;
  readonly known: KnownMembers;
  /** The generations that the member knows, by node UUID. */
  readonly ages?: Readonly<Record<string, number>>;
  /** Absent if the connection is not encrypted, or the member runs 0.6.0. */
  readonly secrets?: Secrets | undefined;
}

export interface JoinOptions {
  readonly self: SelfDescription;
  readonly selfAddresses: NodeAddresses;
  readonly location?: string | undefined;
  /** Any members of the cluster. */
  readonly seeds: readonly NodeAddresses[];
  /** This node replaces a member whose data directory is lost. */
  readonly replace: boolean;
  /** The id of that member, if the operator has named it. */
  readonly node?: NodeId | undefined;
  /** The UUID of that member, if this node has a stale copy of its directory. */
  readonly replacedUuid?: string | undefined;
  readonly heldVersion?: ClusterOptions["heldVersion"];
  readonly internalSecret: string;
  readonly tls?: ClusterOptions["tls"];
  readonly keyring: Keyring;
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

/** Asks a running cluster to admit this node. */
export function joinCluster(options: JoinOptions): Promise<JoinResponse> {
  return askSeeds(options, async (seed) => {
    const answer = JSON.parse(await ask(seed, options, { isTrial: false })) as JoinResponse;
    const source = `response of ${addressText(seed)}`;
    checkFormation(answer.formation, source);
    checkKnownMembers(answer.known, source);
    return { ...answer, secrets: answer.secrets && parseSecrets(answer.secrets, source) };
  });
}

/** Throws if the cluster would refuse the replacement. Changes nothing. */
export async function checkReplacement(options: JoinOptions): Promise<void> {
  await askSeeds(options, (seed) => ask(seed, options, { isTrial: true }));
}

/**
 * Asks the seeds one at a time, starting with a random one. Throws a member's rejection, which names the problem, or
 * the last error if no member could respond.
 */
async function askSeeds<Answer>(
  options: JoinOptions,
  askOne: (seed: NodeAddresses) => Promise<Answer>,
): Promise<Answer> {
  const { clock, logger, signal, random } = options;
  const own = addressText(options.selfAddresses);
  const seeds = options.seeds.filter((seed) => addressText(seed) !== own);
  if (seeds.length === 0)
    throw new RingtideError("CONFIG_CONFLICT", "seed_nodes names no other node: list nodes of the running cluster");
  let deadline = new Deadline(clock, MAX_WAIT_MS);
  // A member's reason says more than the silence of the seed that happens to be asked last.
  let refusal: RingtideError | undefined;
  const olderSeeds = new Set<NodeAddresses>();
  const start = randomBelow(random, seeds.length);
  for (let attempt = 0; ; attempt++) {
    const seed = seeds[(start + attempt) % seeds.length] as NodeAddresses;
    try {
      await chooseProtocol(seed, options);
      return await askOne(seed);
    } catch (error) {
      signal.throwIfAborted();
      const problem = keyProblemOf(error);
      if (problem !== undefined) {
        refusal = memberRefusal(addressText(seed), problem, options.keyring.configured);
        // During an upgrade, another seed may already know keys.
        if (problem === "refused" || olderSeeds.add(seed).size === seeds.length) throw refusal;
      }
      const known = asRingtideError(error);
      const { code, message, details } = known;
      const unresolved = known.spec.retryable ? ((await options.unresolvedOf?.(seeds)) ?? []) : [];
      if (unresolved.length > 0) deadline = new Deadline(clock, MAX_WAIT_MS);
      // During an upgrade, only some of the seeds may be able to check a replacement.
      const mayPass = known.spec.retryable || (code === "UNSUPPORTED" && options.replace);
      const failure = new RingtideError(code, `${addressText(seed)}: ${message}`, { details });
      if (!mayPass) throw failure;
      if (hasCode(error, "NO_LEADER", "MOVE_PENDING")) refusal = failure;
      if (deadline.isOver) throw refusal ?? failure;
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

/**
 * A node uses the protocol of 0.6.0 only if it has no secret to give away, if certificates protect a weak one, or if
 * its operator has asked for that release with hold_upgrade_at. Even then it prefers a key.
 */
async function chooseProtocol(seed: NodeAddresses, options: JoinOptions): Promise<void> {
  const { keyring, internalSecret } = options;
  keyring.joinWith("key");
  const needsCertificate = options.tls === "required" && isWeak(keyring.configured);
  if (keyring.configured !== "" && !needsCertificate && !holdsUpgrade(options)) return;
  const problem = await keyProblemAt(seed, options);
  // An open member accepts the key of its internal_secret, unless that is weak and it requires certificates.
  if (problem === "unsupported" || (problem === "refused" && isWeak(internalSecret))) keyring.joinWith("old");
}

/** Other failures count as no problem, because the request that follows reports them. */
async function keyProblemAt(seed: NodeAddresses, { net, signal }: JoinOptions): Promise<KeyProblem | undefined> {
  const connection = connectMeta(net, seed);
  try {
    await connection.unary("Ping", encodeMessage(Nothing, {}), { timeoutMs: ASK_TIMEOUT_MS, signal });
    return undefined;
  } catch (error) {
    // With tls=required, 0.6.0 closes the connection and does not say why.
    return asRingtideError(error).details["isCutOff"] === true ? "unsupported" : keyProblemOf(error);
  } finally {
    connection.close();
  }
}

/** Returns the JSON text of the response. */
async function ask(
  seed: NodeAddresses,
  options: JoinOptions,
  { isTrial }: { readonly isTrial: boolean },
): Promise<string> {
  const { self, selfAddresses, location, replace, net, signal } = options;
  const connection = connectMeta(net, seed);
  try {
    await requireSupportedRelease(connection, seed);
    const request = encodeMessage(JoinRequest, {
      hello: helloOf(self),
      addresses: JSON.stringify({ ...selfAddresses, location }),
      replace,
      replacedNode: options.node ?? 0,
      replacedUuid: options.replacedUuid ?? "",
      isTrial,
      heldVersion: options.heldVersion ?? 0,
    });
    const reply = await connection.unary(replace ? "Replace" : "Join", request, { timeoutMs: ASK_TIMEOUT_MS, signal });
    return decodeMessage(JsonText, reply, "join response").json;
  } catch (error) {
    if (!lacksMethod(error, "Replace")) throw error;
    const advice = "release 0.6.0 cannot check a replacement, so upgrade a node in seed_nodes first";
    throw new RingtideError("UNSUPPORTED", `${asRingtideError(error).message}; ${advice}`);
  } finally {
    connection.close();
  }
}
