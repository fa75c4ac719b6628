import type { NodeId } from "@ringtide/common";
import { PeriodicTask, type TaskPorts } from "../base/periodic-task.ts";
import type { Coordinator } from "../coordinator/coordinator.ts";
import type { MetaCommand } from "../meta/command.ts";
import type { MetaState } from "../meta/state.ts";

interface VersionTaskParts<Version extends number> extends TaskPorts {
  readonly name: string;
  /** What is versioned, for log messages. */
  readonly subject: string;
  readonly state: MetaState;
  readonly coordinator: Pick<Coordinator, "writeMeta">;
  readonly current: (state: MetaState) => Version;
  /** The newest version that a member supports. Undefined before its first heartbeat. */
  readonly knownBy: (member: NodeId) => Version | undefined;
  readonly command: (version: Version) => MetaCommand;
}

const RETRY_MS = 500;

/**
 * Switches the cluster to a newer encoder or cluster version once all members support it, which makes rolling upgrades
 * possible. Runs on the meta leader.
 */
export class VersionTask<Version extends number> extends PeriodicTask {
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
