export { importInfluxDb } from "./import.ts";
export type { Report } from "./report.ts";
export { Server } from "./server.ts";
