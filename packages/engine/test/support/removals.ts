import { MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import type { Command } from "../../src/api.ts";
import { encodeCommand, withRemoval } from "../../src/commands/commands.ts";
import type { Host } from "./host.ts";

/** Appends a command that only leaders issue. */
export function issue(host: Host, command: Command): void {
  host.append(encodeCommand(undefined, command));
}

/** Appends a command that removes rows, after examining it as a leader does. With `signal` aborted, no file is read. */
export async function remove(
  host: Host,
  command: Command,
  { now = MAX_TIME - 1n, visibleFrom = MIN_TIME, signal = new AbortController().signal } = {},
): Promise<void> {
  const search = host.engine.changes.searchRemoval({
    command,
    now,
    longTicks: MAX_TIME,
    visibleFrom: () => visibleFrom,
  });
  await search.match();
  if (!signal.aborted) await search.findEarlierPoints(signal);
  await search.findVersions();
  const removal = search.result();
  const payload = encodeCommand(undefined, command);
  host.append(removal === undefined ? payload : withRemoval(payload, removal));
}
