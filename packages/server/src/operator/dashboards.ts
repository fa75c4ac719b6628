/* Changes dashboards, for the console and for the demo plant. */

import { type DashboardCommand, type RunningCluster, readDashboardCommand } from "@ringtide/cluster";
import { msOfTicks, RingtideError } from "@ringtide/common";
import type { JsonObject } from "@ringtide/proto";
import type { Principal } from "@ringtide/session";

export function dashboardCommand<Kind extends DashboardCommand["kind"]>(
  kind: Kind,
  { time, record }: RunningCluster,
  fields: JsonObject,
  principal: Principal,
): DashboardCommand & { readonly kind: Kind } {
  const atMs = msOfTicks(time.nowTicks(), record.precision);
  const command = readDashboardCommand({ ...fields, kind, user: principal.name, atMs });
  if (command !== undefined) return command as DashboardCommand & { readonly kind: Kind };
  throw new RingtideError(
    "REQUEST_INVALID",
    "a dashboard needs an id of 1 to 40 letters, digits, - or _, and a revision",
  );
}

export async function changeDashboard(
  cluster: RunningCluster,
  command: DashboardCommand,
): Promise<{ revision: number }> {
  const { affected } = await cluster.coordinator.writeMeta(undefined, command);
  return { revision: affected };
}
