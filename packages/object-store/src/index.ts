export {
  type BrowsableStore,
  type Content,
  ignoresCase,
  isSafeName,
  type ObjectStore,
  readWhole,
  requireConditions,
  type StoredObject,
} from "./api.ts";
export type { Environment } from "./environment.ts";
export { defaultStoreIn } from "./hadoop-conf.ts";
export { openStore } from "./open-store.ts";
