export { Collector, type CollectorStatus } from "./collector/collector.ts";
export { linksIn, type NodeDirectories } from "./collector/local-node.ts";
export { linkAll } from "./collector/own-links.ts";
export type { SingleResult, SyncToolSettings } from "./synctool/ports.ts";
export { SyncTool } from "./synctool/synctool.ts";
export type { Changes } from "./table/changes.ts";
export { MAX_COLUMNS } from "./table/columns.ts";
export { TableExport } from "./table/table-export.ts";
