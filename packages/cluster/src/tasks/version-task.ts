import type { NodeId } from "@ringtide/common";
import { type LivenessReport, runsOldestRelease } from "../base/liveness-report.ts";
import { PeriodicTask, type TaskPorts } from "../base/periodic-task.ts";
import { MIN_CLUSTER_VERSION, MIN_ENCODER_VERSION } from "../base/version.ts";
import type { Coordinator } from "../coordinator/coordinator.ts";
import type { MetaCommand } from "../meta/command.ts";
import type { MetaState } from "../meta/state.ts";

interface VersionParts extends TaskPorts {
  readonly state: MetaState;
  readonly coordinator: Pick<Coordinator, "writeMeta">;
  /** Undefined before a member's first heartbeat. */
  readonly livenessOf: (member: NodeId) => LivenessReport | undefined;
}

type Versions = Pick<LivenessReport, "encoderVersion" | "clusterVersion" | "heldVersion">;

interface VersionTaskParts<Version extends number> extends Omit<VersionParts, "livenessOf"> {
  readonly name: string;
  /** What is versioned, for log messages. */
  readonly subject: string;
  readonly current: (state: MetaState) => Version;
  /** The newest version that a member supports, if that is known. */
  readonly knownBy: (member: NodeId) => Version | undefined;
  readonly command: (version: Version) => MetaCommand;
}

const RETRY_MS = 500;
/** By this time after the start, every running member has sent a heartbeat, which may report a hold. */
const HEARD_WITHIN_MS = 2000;
const MINIMUM: Versions = { encoderVersion: MIN_ENCODER_VERSION, clusterVersion: MIN_CLUSTER_VERSION };

/**
 * A silent member counts as having the minimum versions, so that a dead node cannot block an upgrade for good. If it
 * returns with an older release, this release refuses it. Nodes of `OLDEST_NODE_RELEASE` would not, so none may be running.
 */
export function versionTasks(parts: VersionParts): readonly PeriodicTask[] {
  const { state, clock, livenessOf } = parts;
  const heardByMs = clock.monotonicMs() + HEARD_WITHIN_MS;

  const assumesMinimum = (): boolean =>
    clock.monotonicMs() >= heardByMs && !state.members.some(({ id }) => runsOldestRelease(livenessOf(id)));
  const versionsOf = (member: NodeId): Versions | undefined =>
    livenessOf(member) ?? (assumesMinimum() ? MINIMUM : undefined);
  return [
    new VersionTask({
      ...parts,
      name: "encoder_version",
      subject: "encoder",
      current: ({ encoderVersion }) => encoderVersion,
      // Only the cluster version keeps nodes of earlier releases from joining, so it has to switch first.
      knownBy: (member) =>
        state.clusterVersion < MIN_CLUSTER_VERSION ? undefined : versionsOf(member)?.encoderVersion,
      command: (version) => ({ kind: "setEncoderVersion", version }),
    }),
    new VersionTask({
      ...parts,
      name: "cluster_version",
      subject: "version of the cluster",
      current: ({ clusterVersion }) => clusterVersion,
      knownBy: (member) => {
        const versions = versionsOf(member);
        return versions?.heldVersion ?? versions?.clusterVersion;
      },
      command: (version) => ({ kind: "setClusterVersion", version }),
    }),
  ];
}

/**
 * Switches the cluster to a newer encoder or cluster version once all members support it, which makes rolling upgrades
 * possible. Runs on the meta leader.
 */
class VersionTask<Version extends number> extends PeriodicTask {
  readonly #parts: VersionTaskParts<Version>;

  constructor(parts: VersionTaskParts<Version>) {
    super(parts, {
      name: parts.name,
      failureMessage: `failed to switch to a newer ${parts.subject}; retrying`,
      retryMs: RETRY_MS,
      isWanted: () => (this.#knownByAll() ?? 0) > parts.current(parts.state),
      run: () => this.#switch(),
    });
    this.#parts = parts;
  }

  async #switch(): Promise<void> {
    const { subject, coordinator, command, logger } = this.#parts;
    const version = this.#knownByAll();
    if (version === undefined) return;
    await coordinator.writeMeta(undefined, command(version));
    logger.info(`switched to a newer ${subject}, which all members support`, { version });
  }

  #knownByAll(): Version | undefined {
    const { state, knownBy } = this.#parts;
    let least: Version | undefined;
    for (const { id } of state.members) {
      const known = knownBy(id);
      if (known === undefined) return undefined;
      least = least === undefined || known < least ? known : least;
    }
    return least;
  }
}
