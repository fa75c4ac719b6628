import { keysOf, Repository } from "@ringtide/backup";
import { readConfigFiles } from "@ringtide/common/node";
import { repositoryOptions, type StoreFlags, say } from "../backup/program.ts";
import { HOME } from "../installation.ts";
import { restoreAs } from "../restore/node.ts";
import { commandOf, type StartOptions } from "./local-cluster.ts";

export interface BackupFlags extends StoreFlags {
  readonly backup: number | undefined;
  readonly acceptLoss: boolean;
  readonly withoutTtl: boolean;
}

/** The same start, with the rows of a backup. */
export async function fromBackup(start: StartOptions, place: string, flags: BackupFlags): Promise<StartOptions> {
  const repository = await Repository.open(await repositoryOptions(place, flags, new AbortController().signal));
  const backup = await repository.choose(flags.backup);
  const chosen = { repository, backup, acceptsLoss: flags.acceptLoss, withoutTtl: flags.withoutTtl };
  return {
    ...start,
    flags: { ...keysOf(backup), ...start.flags },
    prepare: async (state) => {
      for (const node of state.nodes) {
        const { home, flags: keys } = commandOf(state, node);
        say(await restoreAs(chosen, readConfigFiles({ directory: `${HOME}/conf`, flags: keys }).config, home));
      }
    },
  };
}
