export { Node } from "./node.ts";
export type { NodeOptions } from "./node-options.ts";
export { groupBudgets } from "./options.ts";
export { runProgram } from "./program.ts";
