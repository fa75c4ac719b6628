import type { GroupLoss, RunningCluster } from "@ringtide/cluster";
import { groupName, type Precision } from "@ringtide/common";
import type { LossReport, OperatorRequest } from "@ringtide/proto";
import { formatTimestamp } from "@ringtide/sql";

/** Must be well below the 30 s that the caller waits. */
const ANSWER_MS = 15_000;

/** Implements `nodetool repair --accept-loss`. */
export async function acceptLoss(cluster: RunningCluster, request: OperatorRequest<"acceptLoss">): Promise<LossReport> {
  const { file, lossId, losesOthers } = request;
  const found = await cluster.losses.acceptWithin({ file, lossId, losesOthers }, ANSWER_MS);
  const { precision } = cluster.record;
  return {
    file,
    isDone: found !== undefined,
    lossId: found?.lossId ?? "",
    groups: (found?.groups ?? []).map((one) => groupReport(one, precision)),
  };
}

function groupReport({ group, points, wholePoints, losses, others }: GroupLoss, precision: Precision) {
  const dateOf = (ticks: string) => formatTimestamp(BigInt(ticks), precision, "UTC");
  return {
    ...{ group: groupName(group), points, wholePoints, others },
    losses: losses.map(({ rows, ...loss }) =>
      rows === undefined ? loss : { ...loss, rows: { ...rows, from: dateOf(rows.from), to: dateOf(rows.to) } },
    ),
  };
}
