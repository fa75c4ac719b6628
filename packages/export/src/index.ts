export { Collector, type CollectorSettings, type CollectorStatus } from "./collector/collector.ts";
export { type CollectorPorts, linksIn, type NodeDirectories } from "./collector/local-node.ts";
export { linkAll } from "./collector/own-links.ts";
export type { SingleResult, SyncToolPorts, SyncToolSettings } from "./synctool/ports.ts";
export { SyncTool } from "./synctool/synctool.ts";
export { folderOf } from "./synctool/tables.ts";
export type { Changes } from "./table/changes.ts";
export { MAX_COLUMNS } from "./table/columns.ts";
export { TableExport } from "./table/table-export.ts";
