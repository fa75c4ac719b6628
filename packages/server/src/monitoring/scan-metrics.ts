import type { Compute, Metrics } from "@ringtide/common";
import type { ScanThreads } from "@ringtide/query";

/** Returns the same threads, with metrics for their tasks. A node without such threads reports zeros. */
export function measuredScans(threads: ScanThreads | undefined, metrics: Metrics): ScanThreads | undefined {
  const started = metrics.counter({
    name: "ringtide_scan_tasks_total",
    help: "Parts of large aggregates that were given to the query threads",
  });
  const pending = metrics.gauge({
    name: "ringtide_scan_tasks_pending",
    help: "Parts of large aggregates that are running on the query threads or waiting for one",
  });
  let count = 0;
  const change = (by: number): void => {
    count += by;
    pending.set(count);
  };
  change(0);
  if (threads === undefined) return undefined;
  const compute: Compute = {
    run: (task, input, options) => {
      const output = threads.compute.run(task, input, options);
      started.add(1);
      change(1);
      return output.finally(() => change(-1));
    },
    close: () => threads.compute.close(),
  };
  return { ...threads, compute };
}
