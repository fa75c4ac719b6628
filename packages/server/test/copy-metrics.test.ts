import type { FeedStatus, RunningCluster } from "@ringtide/cluster";
import { createMetrics } from "@ringtide/common/node";
import { expect, it } from "vitest";
import { CopyMetrics } from "../src/monitoring/copy-metrics.ts";

it("reports the time range that a sync target has lost, in seconds and across all groups", async () => {
  const groups: readonly (readonly FeedStatus[])[] = [
    [{ feed: 7, bytesBehind: 0, lost: { from: "2000000", to: "3500000" } }],
    [{ feed: 7, bytesBehind: 0, lost: { from: "1000000", to: "1500000" } }],
    [7, 8].map((feed) => ({ feed, bytesBehind: 0 })),
  ];
  const feeds = ["hq", "whole"].map((name, i) => ({ id: 7 + i, name, settings: { kind: "sync" } }));
  const cluster = {
    record: { precision: "us" },
    metaState: { feeds, exports: { tasks: [] } },
    localStatus: () => ({ replicas: groups.map((some) => ({ feeds: some })) }),
  };
  const metrics = createMetrics();
  new CopyMetrics(metrics).read(cluster as unknown as RunningCluster);
  expect((await metrics.render()).split("\n")).toEqual(
    expect.arrayContaining([
      'ringtide_copy_has_lost_rows{copy="hq"} 1',
      'ringtide_copy_first_lost_time_seconds{copy="hq"} 1',
      'ringtide_copy_last_lost_time_seconds{copy="hq"} 3.5',
      'ringtide_copy_has_lost_rows{copy="whole"} 0',
      'ringtide_copy_first_lost_time_seconds{copy="whole"} 0',
      'ringtide_copy_last_lost_time_seconds{copy="whole"} 0',
    ]),
  );
});
