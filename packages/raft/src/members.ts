import { type NodeId, RingtideError } from "@ringtide/common";
import { type Configuration, type Entry, EntryKind } from "./types.ts";

const FORMAT = 1;
const HEADER_BYTES = 4;
const ID_BYTES = 4;
const ID_MAX = 0xffffffff;
/** The maximum length of each of the three member lists: the header has one byte per length. */
const MEMBERS_MAX = 255;

/**
 * True for a valid configuration: all ids are valid, no list repeats an id, and no learner is also a voter. A learner
 * may be among the outgoing voters.
 */
export function isConfiguration(configuration: Configuration): boolean {
  const { voters, votersOutgoing, learners } = configuration;
  if (![voters, votersOutgoing, learners].every(isMemberList)) return false;
  if (voters.length === 0 && votersOutgoing.length > 0) return false;
  return learners.every((id) => !voters.includes(id));
}

function isMemberList(ids: readonly NodeId[]): boolean {
  if (ids.length > MEMBERS_MAX || new Set(ids).size !== ids.length) return false;
  return ids.every((id) => Number.isInteger(id) && id >= 1 && id <= ID_MAX);
}

/**
 * Encodes the payload of a CONFIG_CHANGE entry: the format, three lengths and the ids, little-endian. Throws INTERNAL
 * if the configuration is invalid.
 */
export function encodeConfiguration(configuration: Configuration): Uint8Array {
  if (!isConfiguration(configuration))
    throw new RingtideError("INTERNAL", `not a configuration: ${JSON.stringify(configuration)}`);
  const { voters, votersOutgoing, learners } = configuration;
  const ids = [...voters, ...votersOutgoing, ...learners];
  const bytes = new Uint8Array(HEADER_BYTES + ids.length * ID_BYTES);
  bytes.set([FORMAT, voters.length, votersOutgoing.length, learners.length]);
  const view = new DataView(bytes.buffer);
  for (const [at, id] of ids.entries()) view.setUint32(HEADER_BYTES + at * ID_BYTES, id, true);
  return bytes;
}

/** Decodes a configuration. Returns undefined if the bytes do not have this format. */
export function parseConfiguration(bytes: Uint8Array): Configuration | undefined {
  const [format, voterCount = 0, outgoingCount = 0, learnerCount = 0] = bytes;
  const idCount = voterCount + outgoingCount + learnerCount;
  if (format !== FORMAT || bytes.length !== HEADER_BYTES + idCount * ID_BYTES) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const ids = Array.from({ length: idCount }, (_, at) => view.getUint32(HEADER_BYTES + at * ID_BYTES, true));
  const configuration = {
    voters: ids.slice(0, voterCount),
    votersOutgoing: ids.slice(voterCount, voterCount + outgoingCount),
    learners: ids.slice(voterCount + outgoingCount),
  };
  return isConfiguration(configuration) ? configuration : undefined;
}

/** Decodes the payload of a CONFIG_CHANGE entry. Throws FORMAT_UNKNOWN for anything else. */
export function decodeConfiguration(bytes: Uint8Array): Configuration {
  const configuration = parseConfiguration(bytes);
  if (configuration !== undefined) return configuration;
  throw new RingtideError("FORMAT_UNKNOWN", `${bytes.length} bytes are not a group configuration of format ${FORMAT}`);
}

export type VoteResult = "won" | "lost" | "pending";

/** The highest index that a majority of `voters` has. An empty list does not restrict it. */
function majorityIndex(voters: readonly NodeId[], matchOf: (id: NodeId) => number): number {
  if (voters.length === 0) return Number.POSITIVE_INFINITY;
  // Insertion sort, highest first. This runs for each response, and `sort` is slow for so few elements.
  const matches: number[] = [];
  for (const id of voters) {
    const match = matchOf(id);
    let at = matches.length;
    for (; at > 0 && (matches[at - 1] as number) < match; at--) matches[at] = matches[at - 1] as number;
    matches[at] = match;
  }
  return matches[Math.floor(voters.length / 2)] as number;
}

/**
 * The highest index that a quorum has. A joint configuration needs a majority of both voter sets (thesis section 4.3).
 */
export function committedIndex(configuration: Configuration, matchOf: (id: NodeId) => number): number {
  return Math.min(majorityIndex(configuration.voters, matchOf), majorityIndex(configuration.votersOutgoing, matchOf));
}

function majorityVote(voters: readonly NodeId[], votes: ReadonlyMap<NodeId, boolean>): VoteResult {
  let granted = 0;
  let missing = 0;
  for (const id of voters) {
    const vote = votes.get(id);
    if (vote === undefined) missing++;
    else if (vote) granted++;
  }
  // An empty voter set needs no votes: it always agrees.
  const needed = voters.length === 0 ? 0 : Math.floor(voters.length / 2) + 1;
  if (granted >= needed) return "won";
  return granted + missing >= needed ? "pending" : "lost";
}

/**
 * The result of the votes so far. Winning needs both voter sets, and losing one is enough to lose. Only votes of voters
 * count.
 */
export function voteResult(configuration: Configuration, votes: ReadonlyMap<NodeId, boolean>): VoteResult {
  const incoming = majorityVote(configuration.voters, votes);
  const outgoing = majorityVote(configuration.votersOutgoing, votes);
  if (incoming === "lost" || outgoing === "lost") return "lost";
  return incoming === "won" && outgoing === "won" ? "won" : "pending";
}

/** True when the members for which `has` returns true are a quorum. */
export function hasQuorum(configuration: Configuration, has: (id: NodeId) => boolean): boolean {
  return committedIndex(configuration, (id) => (has(id) ? 1 : 0)) >= 1;
}

/** True during a change of voters, when two voter sets must agree (thesis section 4.3). */
export function isJoint(configuration: Configuration): boolean {
  return configuration.votersOutgoing.length > 0;
}

export function isVoter(configuration: Configuration, id: NodeId): boolean {
  return configuration.voters.includes(id) || configuration.votersOutgoing.includes(id);
}

export function isMember(configuration: Configuration, id: NodeId): boolean {
  return isVoter(configuration, id) || configuration.learners.includes(id);
}

/** Every member once, voters first. */
export function membersOf(configuration: Configuration): readonly NodeId[] {
  return [...new Set([...configuration.voters, ...configuration.votersOutgoing, ...configuration.learners])];
}

interface Place {
  readonly index: number;
  readonly configuration: Configuration;
}

/**
 * Tracks the configurations in a log. The last one is in force, committed or not (thesis section 4.1). If its entry is
 * truncated, the previous one is in force again. So this keeps all configurations that can still be truncated, and the
 * one before them.
 */
export class ConfigurationLog {
  readonly #places: Place[];
  #last: Place;

  /** `configuration` is the one as of `applied`, before all entries that will be noted. */
  constructor(configuration: Configuration, applied: number) {
    this.#last = { index: applied, configuration };
    this.#places = [this.#last];
  }

  /** The configuration in force. */
  get current(): Configuration {
    return this.#last.configuration;
  }
  /** The index of the entry that the current configuration comes from. */
  get index(): number {
    return this.#last.index;
  }

  /**
   * True when `id` votes in the current configuration, or in an earlier one that may still count because the later ones
   * are not known to be committed.
   */
  mayVoteIn(id: NodeId, commit: number): boolean {
    for (let at = this.#places.length - 1; at >= 0; at--) {
      const { index, configuration } = this.#places[at] as Place;
      if (isVoter(configuration, id)) return true;
      if (index <= commit) return false;
    }
    return false;
  }

  /**
   * Records the configurations in the appended entries[skip …]. Entries up to `commit` can no longer be truncated.
   * Returns true if the configuration in force changed.
   */
  note(entries: readonly Entry[], skip: number, commit: number): boolean {
    const before = this.#last;
    for (let at = skip; at < entries.length; at++) {
      const entry = entries[at] as Entry;
      if (entry.kind === EntryKind.CONFIG_CHANGE && entry.index > before.index) this.#push(entry, commit);
    }
    return this.#last !== before;
  }

  #push(entry: Entry, commit: number): void {
    const settled = this.#places.findLastIndex((place) => place.index <= commit);
    this.#places.splice(0, Math.max(0, settled));
    this.#last = { index: entry.index, configuration: decodeConfiguration(entry.payload) };
    this.#places.push(this.#last);
  }

  /** The entries from `index` on were truncated. The first configuration is committed and stays. */
  truncateFrom(index: number): void {
    while (this.#places.length > 1 && this.#last.index >= index) {
      this.#places.pop();
      this.#last = this.#places[this.#places.length - 1] as Place;
    }
  }
}
