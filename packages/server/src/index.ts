export { Endpoints } from "./endpoints/endpoints.ts";
export { NodeMetrics } from "./monitoring/node-metrics.ts";
export { Node } from "./node.ts";
export type { NodeOptions } from "./node-options.ts";
export { groupBudgets } from "./options.ts";
export { runProgram } from "./program.ts";
export { Readiness } from "./readiness.ts";
