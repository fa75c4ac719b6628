import { SECRET_KEYS } from "@ringtide/common";
import type { ConfigReport } from "@ringtide/proto";
import type { Serving } from "../readiness.ts";

export function configReport({ cluster, settings }: Serving): ConfigReport {
  return {
    node: cluster.self,
    settings: settings().map(({ key, value, where }) => {
      const source = where === "default" ? "default" : where === "command line" ? "flag" : "file";
      return {
        key,
        value: SECRET_KEYS.has(key) && value !== "" ? null : value,
        source,
        where: source === "file" ? where : "",
      };
    }),
  };
}
