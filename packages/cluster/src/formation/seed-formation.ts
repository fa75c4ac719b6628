import {
  asRingtideError,
  type Clock,
  type Connection,
  isNodeDown,
  type Logger,
  type Net,
  type Precision,
  type Random,
  RingtideError,
  randomUuid,
  type SlotStrategy,
  sleep,
} from "@ringtide/common";
import { decodeMessage, encodeMessage, HelloMessage, type Init } from "@ringtide/proto";
import { MAX_CONTROL_BYTES, META_SERVICE, PROTOCOL_VERSION } from "../base/group-port.ts";
import { addressText, type FormationRecord, memberOf, type NodeAddresses } from "../base/members.ts";
import type { ClusterOptions, SeedWait } from "../base/options.ts";
import { NEWEST_CLUSTER_VERSION } from "../base/version.ts";
import { checkFormation } from "./identity.ts";
import { requireSupportedRelease } from "./older-release.ts";
import { keyProblemOf, seedRefusal } from "./open-keyring.ts";
import type { RestorePlan } from "./restored.ts";

/** The information that a node sends in its Hello. */
export interface SelfDescription {
  readonly nodeUuid: string;
  readonly clusterName: string;
  /** Configuration keys that must have the same value on every node, as text. */
  readonly agreement: Readonly<Record<string, string>>;
}

export interface FormationOptions {
  readonly self: SelfDescription;
  readonly selfAddresses: NodeAddresses;
  readonly seeds: readonly NodeAddresses[];
  readonly replicas: number;
  readonly firstReplicas?: number;
  readonly groupsPerHeader: number;
  readonly slotStrategy: SlotStrategy;
  readonly precision: Precision;
  /** Set if the seeds were restored from a backup. */
  readonly restorePlan?: RestorePlan | undefined;
  readonly net: Net;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly signal: AbortSignal;
  readonly onWait: ClusterOptions["onWait"];
}

const ROUND_MS = 300;
const HELLO_TIMEOUT_MS = 1000;
/** The wait for other seeds is logged once per this many rounds. */
const REPORT_EVERY_ROUNDS = 20;

interface SeedResponse {
  readonly seed: NodeAddresses;
  readonly hello: HelloMessage;
}

/**
 * Exchanges Hello with the other seeds until the cluster has formed, and returns the formation record. The first seed
 * in the list creates the record once every seed has responded that it is empty and has the same configuration. The
 * others fetch it. No cluster forms while a seed is missing or belongs to a cluster, which keeps two wiped seeds out of
 * three from forming a second one.
 */
export async function formCluster(options: FormationOptions): Promise<FormationRecord> {
  const others = options.seeds.filter((seed) => addressText(seed) !== addressText(options.selfAddresses));
  const connections = new Map(others.map((seed) => [seed, connectMeta(options.net, seed)]));
  try {
    for (let round = 0; ; round++) {
      const answers = await meetAll(connections, options);
      for (const answer of answers) {
        const record = recordFrom(answer, options);
        if (record !== undefined) return record;
      }
      const isFirst = addressText(options.seeds[0] as NodeAddresses) === addressText(options.selfAddresses);
      if (isFirst && answers.length === others.length) return mint(options, answers);
      const wait = waitOf(others, answers);
      await options.onWait?.(wait);
      if (round % REPORT_EVERY_ROUNDS === REPORT_EVERY_ROUNDS - 1) report(options, wait);
      await sleep(options.clock, ROUND_MS, options.signal);
    }
  } finally {
    for (const connection of connections.values()) connection.close();
  }
}

export function connectMeta(net: Net, seed: NodeAddresses): Connection {
  return net.connect(
    { host: seed.host, port: seed.metaPort },
    {
      service: META_SERVICE,
      metadata: {},
      maxMessageBytes: MAX_CONTROL_BYTES,
      connectTimeoutMs: HELLO_TIMEOUT_MS,
    },
  );
}

async function meetAll(
  connections: ReadonlyMap<NodeAddresses, Connection>,
  options: FormationOptions,
): Promise<SeedResponse[]> {
  const request = encodeMessage(HelloMessage, helloOf(options.self));
  const answers: SeedResponse[] = [];
  const meetings = Array.from(connections, async ([seed, connection]) => {
    try {
      const reply = await connection.unary("Hello", request, { timeoutMs: HELLO_TIMEOUT_MS, signal: options.signal });
      const hello = decodeMessage(HelloMessage, reply, `hello of ${addressText(seed)}`);
      checkAgreement(options.self, hello, addressText(seed));
      await requireSupportedRelease(connection, seed);
      answers.push({ seed, hello });
    } catch (error) {
      if (options.signal.aborted) throw options.signal.reason;
      const problem = keyProblemOf(error);
      if (problem !== undefined) throw seedRefusal(addressText(seed), problem);
      if (isNodeDown(error)) return;
      throw error;
    }
  });
  await Promise.all(meetings);
  return answers;
}

/** Builds the Hello of a node without a formation record. PeerServices adds the cluster UUID and the record. */
export function helloOf(self: SelfDescription): Init<HelloMessage> {
  return {
    nodeUuid: self.nodeUuid,
    clusterName: self.clusterName,
    agreement: { ...self.agreement },
    protocolMin: PROTOCOL_VERSION,
    protocolMax: PROTOCOL_VERSION,
  };
}

/**
 * Throws the first difference that keeps two nodes from being in one cluster. If either is already in a cluster, only
 * keys that both send are compared, because a joining node omits those that matter only for formation.
 */
export function checkAgreement(
  self: SelfDescription,
  other: HelloMessage,
  otherName: string,
  hasFormed = other.clusterUuid !== "",
): void {
  if (other.protocolMin > PROTOCOL_VERSION || other.protocolMax < PROTOCOL_VERSION) {
    throw new RingtideError(
      "CONFIG_MISMATCH",
      `${otherName} speaks internal protocol ${other.protocolMin} to ${other.protocolMax}, this node ${PROTOCOL_VERSION}`,
    );
  }
  if (other.clusterName !== self.clusterName) {
    throw new RingtideError(
      "CLUSTER_MISMATCH",
      `${otherName} has cluster_name '${other.clusterName}', this node '${self.clusterName}'`,
    );
  }
  const keys = new Set([...Object.keys(self.agreement), ...Object.keys(other.agreement)]);
  for (const key of [...keys].sort()) {
    if (hasFormed && !(key in self.agreement && key in other.agreement)) continue;
    const mine = self.agreement[key];
    const theirs = other.agreement[key];
    if (mine !== theirs) {
      throw new RingtideError(
        "CONFIG_MISMATCH",
        `${key} must agree on all nodes: ${otherName} has '${theirs ?? ""}', this node '${mine ?? ""}'`,
      );
    }
  }
}

function recordFrom(answer: SeedResponse, options: FormationOptions): FormationRecord | undefined {
  const { hello, seed } = answer;
  if (hello.clusterUuid === "") return undefined;
  if (hello.formation === "") {
    throw new RingtideError(
      "ALREADY_FORMED",
      `seed ${addressText(seed)} belongs to cluster ${hello.clusterUuid}, which does not know this node's data directory: it is empty or was wiped. Restore it, or add the node to the cluster: add-node.sh, with --replace if it replaces a lost node`,
    );
  }
  let parsed: unknown;
  try {
    parsed = JSON.parse(hello.formation);
  } catch {
    throw new RingtideError("FRAME_MALFORMED", `hello of ${addressText(seed)}: formation record is not JSON`);
  }
  const record = checkFormation(parsed, `hello of ${addressText(seed)}`);
  if (memberOf(record.members, options.self.nodeUuid) === undefined) {
    throw new RingtideError("ALREADY_FORMED", `seed ${addressText(seed)} sent a record that does not name this node`);
  }
  return record;
}

function mint(options: FormationOptions, answers: readonly SeedResponse[]): FormationRecord {
  const uuids = new Map(answers.map((answer) => [addressText(answer.seed), answer.hello.nodeUuid]));
  uuids.set(addressText(options.selfAddresses), options.self.nodeUuid);
  if (new Set(uuids.values()).size !== options.seeds.length) {
    throw new RingtideError("DATA_DIR_FOREIGN", "two seeds have the same node UUID: a data directory was copied");
  }
  const { restorePlan: plan } = options;
  const record: FormationRecord = {
    clusterUuid: randomUuid(options.random),
    clusterName: options.self.clusterName,
    members: options.seeds.map((addresses, position) => ({
      id: position + 1,
      uuid: uuids.get(addressText(addresses)) ?? "",
      addresses,
    })),
    replicas: options.firstReplicas ?? options.replicas,
    groupsPerHeader: options.groupsPerHeader,
    slotStrategy: options.slotStrategy,
    precision: options.precision,
    formedAtVersion: NEWEST_CLUSTER_VERSION,
    ...(plan && {
      replicas: plan.replicas,
      formedAtVersion: plan.formedAtVersion,
      restored: plan.restored,
      restoredAtVersion: NEWEST_CLUSTER_VERSION,
    }),
  };
  options.logger.info("formed the cluster", { cluster: record.clusterUuid, nodes: record.members.length });
  return record;
}

function waitOf(others: readonly NodeAddresses[], answers: readonly SeedResponse[]): SeedWait {
  const heard = new Set(answers.map((answer) => answer.seed));
  return { heard: [...heard], missing: others.filter((seed) => !heard.has(seed)) };
}

function report(options: FormationOptions, { missing }: SeedWait): void {
  const error = new RingtideError(
    "NOT_FORMED",
    missing.length > 0
      ? `seeds that did not answer: ${missing.map(addressText).join(", ")}`
      : "waiting for the first seed",
  );
  options.logger.warn("waiting for the cluster to form", { code: error.code, reason: asRingtideError(error).message });
}
