export type { Action, AddedFile, MetaData, Transaction } from "./actions.ts";
export { DeltaTable, type TableOptions } from "./table.ts";
