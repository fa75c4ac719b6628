import { OwnNode } from "@ringtide/client/internal";
import { hasCode } from "@ringtide/common";
import { feedsAt } from "./feed-choice.ts";
import { Meeting } from "./meeting.ts";
import type { SenderPorts } from "./ports.ts";
import type { SenderSettings } from "./settings.ts";
import { type NotedSettings, SyncLog } from "./sync-log.ts";

/** How rows were sent to a centre so far. */
interface Noted {
  /** As the cluster has noted it. Undefined: it does not send to this centre. */
  readonly targetPath: string | undefined;
  /** Those of the last round beside this node. Undefined: unknown. */
  readonly lastRound: NotedSettings | undefined;
}

export async function readNoted(ports: SenderPorts, settings: SenderSettings, signal: AbortSignal): Promise<Noted> {
  const log = await SyncLog.open(ports, `${settings.dataDirectory}/sync-client/${settings.centre}`);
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
  // The address may be that of another node of a known centre. A user may greet it only with a path that was granted.
  for (const feed of source.feeds) {
    const { kind, clusterUuid, targetPath = "root" } = feed.settings;
    if (kind !== "sync") continue;
    const meeting = new Meeting(ports, { ...settings, targetPath }, node);
    try {
      if ((await meeting.centreUuid(source, signal)) === clusterUuid) return targetPath;
    } catch (error) {
      if (!hasCode(error, "NO_PERMISSION", "CONFIG_CONFLICT")) throw error;
    } finally {
      meeting.close();
    }
  }
  return undefined;
}
