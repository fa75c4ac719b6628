import { VERSION } from "@ringtide/common";
import { OWN_RULES } from "@ringtide/query";
import { OWN_SYNTAX } from "@ringtide/sql";
import type { Dialect } from "./dialect.ts";

export const RINGTIDE: Dialect = {
  name: "ringtide",
  release: VERSION,
  syntax: OWN_SYNTAX,
  writes: {
    repeatsRequests: true,
    takesParts: false,
    newNumbers: "exact",
    castsNumbers: false,
    deletionNeeds: { series: "exact paths", data: "exact paths" },
    separatesQueries: false,
    templatesAreStrict: false,
  },
  rules: OWN_RULES,
  lists: { isLater: false, version: "version", ttl: "ttl", hasReloadedKeys: true, hasAllNodes: true },
};
