import type { Page } from "playwright-core";

/** An event in Chromium's trace format. */
interface TraceEvent {
  readonly name: string;
  readonly pid: number;
  readonly tid: number;
  /** The thread's CPU time, in microseconds. */
  readonly tdur?: number;
  readonly args?: { readonly name?: string };
}

const threadOf = ({ pid, tid }: TraceEvent): string => `${pid}:${tid}`;

/**
 * Returns the CPU time of the longest task on a page's main thread during `action`. Elapsed time would mostly measure the
 * wait for a core, because the browser shares the machine with the nodes and with other tests.
 */
export async function longestTaskMs(page: Page, action: () => Promise<void>): Promise<number> {
  const browser = page.context().browser();
  if (browser === null) throw new Error("the page has no browser to trace");
  await browser.startTracing(page, { categories: ["disabled-by-default-devtools.timeline"] });
  let trace: Buffer;
  try {
    await action();
  } finally {
    trace = await browser.stopTracing();
  }
  const { traceEvents } = JSON.parse(trace.toString()) as { traceEvents: TraceEvent[] };
  const mainThreads = new Set(traceEvents.filter(({ args }) => args?.name === "CrRendererMain").map(threadOf));
  const longestUs = traceEvents
    .filter((event) => event.name === "RunTask" && mainThreads.has(threadOf(event)))
    .reduce((longest, { tdur = 0 }) => Math.max(longest, tdur), 0);
  if (longestUs === 0) throw new Error("the trace has no CPU times for the page's tasks");
  return longestUs / 1000;
}
