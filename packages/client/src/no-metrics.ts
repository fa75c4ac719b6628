import type { Metrics } from "@ringtide/common";

const ignore = (): void => undefined;

/** The client collects no metrics for its connections. */
export const noMetrics: Metrics = {
  counter: () => ({ add: ignore }),
  gauge: () => ({ set: ignore, clear: ignore }),
  histogram: () => ({ observe: ignore }),
  render: () => Promise.resolve(""),
};
