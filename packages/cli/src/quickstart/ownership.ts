import { RingtideError } from "@ringtide/common";
import { readState } from "../local-cluster/state.ts";

/** Throws CONFIG_CONFLICT for a cluster that the quickstart did not create: it must delete only its own data. */
export function refuseForeign(directory: string): void {
  const state = readState(directory);
  if (state === undefined || state.madeBy === "quickstart") return;
  throw new RingtideError(
    "CONFIG_CONFLICT",
    `the cluster in ${directory} was not created by the quickstart, and was left untouched: choose another directory with --dir` +
      ` (sbin/local-cluster.sh stop --dir stops such a cluster)`,
  );
}
