import { OwnNode } from "@ringtide/client/internal";
import { hasCode } from "@ringtide/common";
import { feedsAt } from "./feed-choice.ts";
import { Meeting } from "./meeting.ts";
import type { SenderPorts } from "./ports.ts";
import type { SenderSettings } from "./settings.ts";
import { type NotedSettings, SyncLog } from "./sync-log.ts";

/** The settings with which rows have been sent to a target so far. */
interface Noted {
  /** The path that the cluster has recorded, or undefined if it does not sync to this target. */
  readonly targetPath: string | undefined;
  /** The settings of the last round on this node, if known. */
  readonly lastRound: NotedSettings | undefined;
}

export async function readNoted(ports: SenderPorts, settings: SenderSettings, signal: AbortSignal): Promise<Noted> {
  const log = await SyncLog.open(ports, `${settings.dataDirectory}/sync-client/${settings.targetName}`);
  const node = new OwnNode(settings.dataDirectory, ports);
  try {
    const targetPath = await targetPathOf(ports, settings, node, signal);
    return { targetPath, lastRound: targetPath === undefined ? undefined : log.settings };
  } finally {
    node.close();
  }
}

async function targetPathOf(ports: SenderPorts, settings: SenderSettings, node: OwnNode, signal: AbortSignal) {
  const source = await node.greet();
  const [known] = feedsAt(source.feeds, settings.addresses);
  if (known !== undefined) return known.settings.targetPath ?? "root";
  // The address may be another node of a known target. Try each feed's path, because the target accepts a greeting only
  // for a path on which the user has privileges.
  for (const feed of source.feeds) {
    const { kind, clusterUuid, targetPath = "root" } = feed.settings;
    if (kind !== "sync") continue;
    const meeting = new Meeting(ports, { ...settings, targetPath }, node);
    try {
      if ((await meeting.targetUuid(source, signal)) === clusterUuid) return targetPath;
    } catch (error) {
      if (!hasCode(error, "NO_PERMISSION", "CONFIG_CONFLICT")) throw error;
    } finally {
      meeting.close();
    }
  }
  return undefined;
}
