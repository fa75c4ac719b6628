export { mayPassByItself } from "./attempts.ts";
export type { Difference } from "./comparison.ts";
export { readNoted } from "./noted.ts";
export type { SenderPorts } from "./ports.ts";
export type { Progress, RoundReport } from "./report.ts";
export { Sender } from "./sender.ts";
export type { SenderSettings } from "./settings.ts";
