// The entry point for Ringtide's own programs. The published client library (../index.ts) must not import it.
export { prepareSql } from "../sql.ts";
export { OwnNode, type OwnNodePorts } from "./own-node.ts";
export { askForSums } from "./sums.ts";
