import { MAX_MAINTENANCE_DAYS, type RunningCluster } from "@ringtide/cluster";
import { RingtideError } from "@ringtide/common";
import type { MaintenanceReport } from "@ringtide/proto";

/** Keeps a node from being marked as dead for `forMs`. Without it, ends its maintenance and its probation. */
export async function setMaintenance(
  cluster: RunningCluster,
  node: number,
  forMs?: number,
): Promise<MaintenanceReport> {
  const { coordinator, metaState, time } = cluster;
  if (forMs !== undefined && forMs > MAX_MAINTENANCE_DAYS * 86_400_000)
    throw new RingtideError(
      "CONFIG_INVALID_VALUE",
      `maintenance can last at most ${MAX_MAINTENANCE_DAYS} days: repeat the command later to extend it`,
    );
  await coordinator.confirmMeta();
  if (forMs === undefined) {
    const { affected } = await coordinator.writeMeta(undefined, { kind: "endMaintenance", node });
    return { node, changed: affected > 0 };
  }
  const record = metaState.members.find(({ id }) => id === node);
  if (record?.isLost || record?.isLeaving)
    throw new RingtideError(
      "CONFIG_INVALID_VALUE",
      `node ${node} is ${record.isLost ? "lost" : "being removed"}, so maintenance would not keep its replicas in place`,
    );
  if (time.majorityMs === undefined)
    throw new RingtideError("NO_LEADER", "this node has not heard the clocks of a majority of the nodes yet: retry");
  const untilMs = time.majorityMs + forMs;
  await coordinator.writeMeta(undefined, { kind: "beginMaintenance", node, untilMs });
  return { node, changed: true, untilMs, wasDead: record?.isDead === true };
}
