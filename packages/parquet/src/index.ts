export { type ParquetColumn, timeColumn, valueColumn } from "./columns.ts";
export { type FileBytes, type RowGroup, RowReader } from "./reader.ts";
export type { Values } from "./values.ts";
export { GROUP_VALUES, RowWriter } from "./writer.ts";
