export { type Content, checkedName, type ObjectStore, readWhole, requireConditions, type StoredObject } from "./api.ts";
export { defaultStoreIn } from "./hadoop-conf.ts";
export { openStore, type StorePorts } from "./open-store.ts";
export type { Environment } from "./s3-environment.ts";
