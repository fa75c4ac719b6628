import { asRingtideError, type Clock, type Logger, type NodeId, sleep } from "@ringtide/common";
import type { Coordinator } from "../coordinator/coordinator.ts";
import type { MetaCommand } from "../meta/command.ts";
import type { MetaState } from "../meta/state.ts";

interface VersionTaskParts<Version extends number> {
  /** What is versioned, for log messages. */
  readonly name: string;
  readonly state: MetaState;
  readonly coordinator: Pick<Coordinator, "writeMeta">;
  readonly current: (state: MetaState) => Version;
  /** The newest version that a member supports. Undefined before its first heartbeat. */
  readonly knownBy: (member: NodeId) => Version | undefined;
  readonly command: (version: Version) => MetaCommand;
  readonly clock: Clock;
  readonly logger: Logger;
}

const RETRY_MS = 500;

/**
 * Switches the cluster to a newer encoder or cluster version once all members support it, which makes rolling upgrades
 * possible. Runs on the meta leader.
 */
export class VersionTask<Version extends number> {
  readonly #parts: VersionTaskParts<Version>;
  #running = false;

  constructor(parts: VersionTaskParts<Version>) {
    this.#parts = parts;
  }

  tick(): void {
    if (this.#running) return;
    const { name, state, coordinator, current, command, clock, logger } = this.#parts;
    const version = this.#knownByAll();
    if (version === undefined || version <= current(state)) return;
    this.#running = true;
    coordinator
      .writeMeta(undefined, command(version))
      .then(() => logger.info(`switched to a newer ${name}, which all members support`, { version }))
      .catch((error: unknown) => {
        const { code, message } = asRingtideError(error);
        logger.warn(`failed to switch to a newer ${name}; retrying`, { code, reason: message });
        return sleep(clock, RETRY_MS);
      })
      .finally(() => {
        this.#running = false;
      });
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
