import { Scheduler } from "../src/index.ts";

/**
 * Starts a scheduler whose time passes automatically, for tests that wait in real time. `stop` ends it, and rethrows
 * any error from it.
 */
export function pumped(): { readonly scheduler: Scheduler; readonly stop: () => void } {
  const scheduler = new Scheduler();
  let failure: unknown;
  const end = scheduler.pump((error) => {
    failure = error;
  });
  return {
    scheduler,
    stop() {
      end();
      if (failure !== undefined) throw failure;
    },
  };
}
