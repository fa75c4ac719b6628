export { SeededRandom } from "../random/seeded-random.ts";
export { amount, checksSpeed, isFull } from "./amount.ts";
export { freePort, freePorts } from "./free-ports.ts";
export { HEAP_FLAGS } from "./heap-flags.ts";
export { SEED, seeds } from "./seed.ts";
export { type SentMetric, sparkplugPayload } from "./sparkplug.ts";
export { TimedSeeds } from "./timed-seeds.ts";
export { eventually, HANG_LIMIT_MS, letTimePass } from "./waiting.ts";
