import { resolve } from "node:path";
import { keysOf, Repository } from "@ringtide/backup";
import { RingtideError } from "@ringtide/common";
import { readConfigFiles } from "@ringtide/common/node";
import { say } from "@ringtide/program";
import { repositoryOptions, type StoreFlags } from "../backup/program.ts";
import { HOME } from "../installation.ts";
import { restoreAs } from "../restore/node.ts";
import { commandOf, type StartOptions } from "./local-cluster.ts";
import { readState } from "./state.ts";

export interface BackupFlags extends StoreFlags {
  readonly backup: number | undefined;
  readonly acceptLoss: boolean;
  readonly withoutTtl: boolean;
}

/** Extends the start options so that each node is restored from a backup before it starts. */
export async function fromBackup(start: StartOptions, place: string, flags: BackupFlags): Promise<StartOptions> {
  if (readState(resolve(start.directory)) !== undefined)
    throw new RingtideError("CONFIG_CONFLICT", `${start.directory} already has a cluster: --from requires a new --dir`);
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
