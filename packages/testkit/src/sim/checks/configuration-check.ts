import { type GroupNumber, groupName, type NodeId } from "@ringtide/common";
import type { Configuration } from "@ringtide/raft";
import type { LogImage } from "./log-image.ts";
import type { CheckedStatus } from "./replica-view.ts";
import { Violation } from "./violation.ts";

interface Place {
  readonly index: number;
  readonly configuration: Configuration;
}

const NOBODY: Configuration = { voters: [], votersOutgoing: [], learners: [] };
const TEXTS = new WeakMap<Configuration, string>();

/** Returns the same text for equal configurations. */
function configurationText(configuration: Configuration): string {
  let text = TEXTS.get(configuration);
  if (text === undefined) {
    const { voters, votersOutgoing, learners } = configuration;
    text = `voters ${voters.toSorted()}, outgoing ${votersOutgoing.toSorted()}, learners ${learners.toSorted()}`;
    TEXTS.set(configuration, text);
  }
  return text;
}

/**
 * Checks that a replica uses the last configuration in its log (Raft thesis, section 4.1). Up to the commit index, the
 * expected configuration comes from the committed entries; after it, from the replica's own log files.
 */
export class ConfigurationCheck {
  /** The committed configurations of each group, starting with its initial one. */
  readonly #committed = new Map<GroupNumber, Place[]>();
  /** The last forced configuration of each group. It commits all entries up to its own. */
  readonly #forced = new Map<GroupNumber, Place>();
  /** Number of committed configurations, for the coverage table. */
  readonly counts = { joint: 0, simple: 0 };

  /** Total number of committed membership changes. */
  get changeCount(): number {
    return this.counts.joint + this.counts.simple;
  }

  /**
   * Records the initial configuration of a group, which is in no log. For a part, it applies from the split. Returns
   * false if it was already known.
   */
  begin(group: GroupNumber, { configuration, configurationIndex }: CheckedStatus): boolean {
    if (this.#committed.has(group) || configuration.voters.length === 0) return false;
    this.#committed.set(group, [{ index: configurationIndex, configuration }]);
    return true;
  }

  /** The last committed configuration. */
  last(group: GroupNumber): Configuration | undefined {
    return this.#committed.get(group)?.at(-1)?.configuration;
  }

  committed(group: GroupNumber, index: number, configuration: Configuration): void {
    if (configuration.votersOutgoing.length > 0) this.counts.joint++;
    else this.counts.simple++;
    this.#committed.get(group)?.push({ index, configuration });
  }

  /** Call when `survivor` makes itself the only voter at `index`, and has the committed entries up to `keptIndex`. */
  forced(group: GroupNumber, survivor: NodeId, index: number, keptIndex: number): void {
    const kept = this.#committed.get(group)?.filter((place, i) => i === 0 || place.index <= keptIndex);
    if (kept !== undefined) this.#committed.set(group, kept);
    this.#forced.set(group, { index, configuration: { ...NOBODY, voters: [survivor] } });
  }

  check(node: NodeId, group: GroupNumber, status: CheckedStatus, image: LogImage): void {
    const { commit, lastIndex, durableIndex } = status;
    // Skip the check while part of the log is not durable. Also skip it for a log that has lost entries: it keeps the
    // configuration from before the gap, whatever follows.
    if (durableIndex < lastIndex || !status.mayVote) return;
    this.#checkOneAtATime(node, group, status, image);
    const change = image.lastChange(group, commit + 1, lastIndex);
    // A replica of a part has no members while it is still empty.
    const known =
      change === undefined
        ? (this.#committedUpTo(group, commit)?.configuration ?? NOBODY)
        : image.configuration(group, change);
    const expected = known && configurationText(known);
    const actual = configurationText(status.configuration);
    if (actual !== expected)
      throw new Violation(
        "the configuration is the last of the log",
        `node ${node}, ${groupName(group)}, up to ${lastIndex}: ${actual} instead of ${expected}`,
      );
  }

  /**
   * A leader begins a change only when it knows that the previous one is committed. So at most one change is
   * uncommitted.
   */
  #checkOneAtATime(node: NodeId, group: GroupNumber, status: CheckedStatus, image: LogImage): void {
    const { role, term, commit, lastIndex } = status;
    // A new leader may have inherited changes without knowing that they are committed.
    if (role !== "leader" || image.term(group, commit) !== term) return;
    const open = image.changesIn(group, commit + 1, lastIndex);
    if (open > 1)
      throw new Violation(
        "one change of members at a time",
        `node ${node}, ${groupName(group)}, term ${term}: ${open} uncommitted changes after index ${commit}`,
      );
  }

  /**
   * Returns the configurations that may have committed an entry, for a replica that has just learned of the commit. A
   * membership change begins only after the previous change, and so all entries before that, are committed. Entries
   * between the two changes may have been committed under either configuration.
   */
  inForceAt(group: GroupNumber, index: number, status: CheckedStatus, image: LogImage): readonly Configuration[] {
    const { configuration, configurationIndex } = status;
    const forced = this.#forced.get(group);
    if (forced !== undefined && index <= forced.index) return [forced.configuration];
    if (index >= configurationIndex) return [configuration];
    const before = this.#changeBefore(group, configurationIndex, image);
    if (before === undefined) return [configuration];
    return index <= before.index ? [before.configuration] : [before.configuration, configuration];
  }

  /** Returns the last membership change before an index: from the log, unless it was truncated away. */
  #changeBefore(group: GroupNumber, before: number, image: LogImage): Place | undefined {
    const index = image.lastChange(group, 1, before - 1) ?? 0;
    const configuration = image.configuration(group, index);
    return configuration === undefined ? this.#committedUpTo(group, before - 1) : { index, configuration };
  }

  #committedUpTo(group: GroupNumber, commit: number): Place | undefined {
    return this.#committed.get(group)?.findLast(({ index }) => index <= commit);
  }
}
