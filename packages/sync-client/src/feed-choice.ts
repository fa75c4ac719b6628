import type { OwnNode } from "@ringtide/client/internal";
import { type Address, addressText, RingtideError } from "@ringtide/common";
import type { ChangeFeed, CopySource, SyncWelcome } from "@ringtide/proto";
import type { SenderSettings } from "./settings.ts";

type Goal = Pick<SenderSettings, "addresses" | "targetPath">;
type TargetCluster = Pick<SyncWelcome, "clusterUuid" | "clusterName">;

/** Exceeds the maximum number of feeds per cluster. */
const MAX_NAMES = 100;

/** Returns this cluster's feed for the target, creating it if necessary. */
export async function feedFor(
  node: OwnNode,
  { feeds }: CopySource,
  target: TargetCluster,
  goal: Goal,
): Promise<ChangeFeed> {
  const known = feedsTo(feeds, target)[0];
  if (known !== undefined) {
    const { targetPath = "root" } = known.settings;
    if (targetPath === goal.targetPath) return known;
    throw new RingtideError(
      "CONFIG_CONFLICT",
      `rows for ${target.clusterName} have been synced to ${targetPath}, but target_path is now ${goal.targetPath}: use --from-start to send everything to the new path`,
    );
  }
  const other = feedsAt(feeds, goal.addresses)[0];
  if (other !== undefined)
    throw new RingtideError(
      "CLUSTER_MISMATCH",
      `another cluster responds at the target's address: ${target.clusterName} (${target.clusterUuid}) instead of ${other.settings.clusterName} (${other.settings.clusterUuid}). Correct server_ip, or send everything to the new one with --from-start`,
    );
  return beginFeed(node, feeds, target, goal);
}

/** Ends the feeds for the target or its address, and creates a new one, so that everything is sent again. */
export async function restartFromScratch(
  node: OwnNode,
  { feeds }: CopySource,
  target: TargetCluster,
  goal: Goal,
): Promise<ChangeFeed> {
  const old = new Set([...feedsTo(feeds, target), ...feedsAt(feeds, goal.addresses)]);
  for (const { name } of old) await node.end(name);
  return beginFeed(
    node,
    feeds.filter((feed) => !old.has(feed)),
    target,
    goal,
  );
}

function feedsTo(feeds: readonly ChangeFeed[], { clusterUuid }: TargetCluster): readonly ChangeFeed[] {
  return feeds.filter(({ settings }) => settings.kind === "sync" && settings.clusterUuid === clusterUuid);
}

export function feedsAt(feeds: readonly ChangeFeed[], addresses: readonly Address[]): readonly ChangeFeed[] {
  const given = new Set(addresses.map(addressText));
  return feeds.filter(
    ({ settings: { kind, address = "" } }) => kind === "sync" && address.split(",").some((each) => given.has(each)),
  );
}

/** Names the feed after the target. Other nodes' clients may do this concurrently, and get the same feed. */
async function beginFeed(
  node: OwnNode,
  feeds: readonly ChangeFeed[],
  { clusterUuid, clusterName }: TargetCluster,
  { addresses, targetPath }: Goal,
): Promise<ChangeFeed> {
  const address = addresses.map(addressText).join(",");
  const settings = { kind: "sync", clusterUuid, clusterName, address, targetPath } as const;
  const taken = new Set(feeds.map(({ name }) => name));
  for (let number = 1; number <= MAX_NAMES; number++) {
    const name = number === 1 ? clusterName : `${clusterName}-${number}`;
    if (taken.has(name)) continue;
    const feed = await node.begin(name, settings);
    if (feed.settings.clusterUuid === clusterUuid) return feed;
  }
  throw new RingtideError("UNSUPPORTED", `there are more than ${MAX_NAMES} sync targets named ${clusterName}`);
}
