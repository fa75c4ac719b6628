export { parseAddress as addressOf } from "@ringtide/client";
export { MACHINES, simulate } from "./demo-plant/plant.ts";
export { addNode, removeNode } from "./local-cluster/elastic.ts";
export {
  commandOf,
  destroyCluster,
  killNode,
  restartNode,
  type StartOptions,
  startCluster,
  stopCluster,
} from "./local-cluster/local-cluster.ts";
export { choosePorts, type NodePorts } from "./local-cluster/ports.ts";
export { isNodeRunning, NODE_ENVIRONMENT } from "./local-cluster/processes.ts";
export type { LocalClusterState, LocalNode } from "./local-cluster/state.ts";
