export { interruption, plainAnswer } from "./answer.ts";
export { runBatch } from "./batch.ts";
export { printRows } from "./format.ts";
export { runInteractive } from "./interactive.ts";
export { leaveWithReader, out, say } from "./output.ts";
export type { Print, ShellOptions } from "./statement.ts";
export { explainWait } from "./waiting.ts";

/** Loads the Parquet writer on demand, to keep the startup of the shell fast. */
export const loadParquetPrinter = async () => (await import("./parquet.ts")).parquetPrinter;
