import { groupName, splitPath } from "@ringtide/common";
import type { HoldersReport } from "@ringtide/proto";
import type { Serving } from "../readiness.ts";
import { deviceOf } from "./device.ts";
import { type ClusterFacts, leaderOf } from "./facts.ts";

/** Implements `nodetool host`: the groups and nodes that store the data of a path. */
export async function holdersReport(serving: Serving, facts: ClusterFacts, path: string): Promise<HoldersReport> {
  const { cluster } = serving;
  splitPath(path);
  const storageGroup = cluster.metaState.storageGroupOf(path);
  const isOneDevice = storageGroup !== undefined && storageGroup !== path;
  const device = isOneDevice ? await deviceOf(serving, path) : undefined;
  const place = device === undefined ? undefined : cluster.data.placeOf(device);
  const groups = facts.groups
    .filter(({ group }) => place === undefined || group === place.group)
    .map(({ group, members, slots }) => ({ group: groupName(group), members, leader: leaderOf(facts, group), slots }));
  return {
    ...(storageGroup !== undefined && { storageGroup }),
    ...(device !== undefined && { device }),
    ...(place !== undefined && { slot: place.slot }),
    groups,
  };
}
