export { ACTIONS, dispose, shortName } from "./file-actions.ts";
export { Load, type Outcome } from "./load.ts";
export { loadProperties } from "./load-properties.ts";
export { type Place, resumeLoad } from "./resume-position.ts";
