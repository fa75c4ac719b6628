import { amount, letTimePass } from "@ringtide/testkit/testing";

/** How many times longer the loads pause while the cluster does not change. */
const SLOWDOWN = amount(8, 1);

/**
 * The rate of the background loads. They run at full rate while nodes restart or join, when requests are at risk.
 * In between, the short run leaves the CPU to the test's other steps.
 */
export class Pace {
  isClusterChanging = true;

  async pause(ms: number): Promise<void> {
    await letTimePass(ms);
    for (let pauses = 1; pauses < SLOWDOWN && !this.isClusterChanging; pauses++) await letTimePass(ms);
  }
}
