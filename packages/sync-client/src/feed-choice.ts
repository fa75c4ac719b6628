import type { OwnNode } from "@ringtide/client/internal";
import { type Address, addressText, RingtideError } from "@ringtide/common";
import type { CopyFeed, CopySource, SyncWelcome } from "@ringtide/proto";
import type { SenderSettings } from "./settings.ts";

type Goal = Pick<SenderSettings, "addresses" | "targetPath">;
type TargetCluster = Pick<SyncWelcome, "clusterUuid" | "clusterName">;

/** More feeds than a cluster may have. */
const MAX_NAMES = 100;

/** The feed that this cluster has for the centre. Begins one if there is none. */
export async function feedFor(
  node: OwnNode,
  { feeds }: CopySource,
  centre: TargetCluster,
  goal: Goal,
): Promise<CopyFeed> {
  const known = feedsTo(feeds, centre)[0];
  if (known !== undefined) {
    const { targetPath = "root" } = known.settings;
    if (targetPath === goal.targetPath) return known;
    throw new RingtideError(
      "CONFIG_CONFLICT",
      `the rows for ${centre.clusterName} go to ${targetPath} so far, and target_path is ${goal.targetPath}. --from-start sends everything again, to the new path`,
    );
  }
  const other = feedsAt(feeds, goal.addresses)[0];
  if (other !== undefined)
    throw new RingtideError(
      "CLUSTER_MISMATCH",
      `another cluster answers at the centre's address: ${centre.clusterName} (${centre.clusterUuid}) instead of ${other.settings.clusterName} (${other.settings.clusterUuid}). Correct server_ip, or send everything to the new one with --from-start`,
    );
  return beginFeed(node, feeds, centre, goal);
}

/** Ends the feeds that lead to the centre or to its address, and begins a new one: everything is sent again. */
export async function restartFromScratch(
  node: OwnNode,
  { feeds }: CopySource,
  centre: TargetCluster,
  goal: Goal,
): Promise<CopyFeed> {
  const old = new Set([...feedsTo(feeds, centre), ...feedsAt(feeds, goal.addresses)]);
  for (const { name } of old) await node.end(name);
  return beginFeed(
    node,
    feeds.filter((feed) => !old.has(feed)),
    centre,
    goal,
  );
}

function feedsTo(feeds: readonly CopyFeed[], { clusterUuid }: TargetCluster): readonly CopyFeed[] {
  return feeds.filter(({ settings }) => settings.kind === "sync" && settings.clusterUuid === clusterUuid);
}

export function feedsAt(feeds: readonly CopyFeed[], addresses: readonly Address[]): readonly CopyFeed[] {
  const given = new Set(addresses.map(addressText));
  return feeds.filter(
    ({ settings: { kind, address = "" } }) => kind === "sync" && address.split(",").some((each) => given.has(each)),
  );
}

/** Names it after the centre. Senders beside other nodes may do the same now, and get the same feed. */
async function beginFeed(
  node: OwnNode,
  feeds: readonly CopyFeed[],
  { clusterUuid, clusterName }: TargetCluster,
  { addresses, targetPath }: Goal,
): Promise<CopyFeed> {
  const address = addresses.map(addressText).join(",");
  const settings = { kind: "sync", clusterUuid, clusterName, address, targetPath } as const;
  const taken = new Set(feeds.map(({ name }) => name));
  for (let number = 1; number <= MAX_NAMES; number++) {
    const name = number === 1 ? clusterName : `${clusterName}-${number}`;
    if (taken.has(name)) continue;
    const feed = await node.begin(name, settings);
    if (feed.settings.clusterUuid === clusterUuid) return feed;
  }
  throw new RingtideError("UNSUPPORTED", `there are more than ${MAX_NAMES} copies named ${clusterName}`);
}
