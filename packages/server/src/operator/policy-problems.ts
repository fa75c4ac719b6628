import { listed, omissionText, omittedPolicies } from "@ringtide/common";
import type { Problem, Remark } from "@ringtide/proto";
import { type AffectedObject, OMISSION_ADVICE } from "@ringtide/session";
import type { Evidence } from "./facts.ts";

const MAX_NAMED = 10;

/** Finds the alerts, continuous queries and exports that miss the points of a default retention policy. */
export function policyProblems({ affectedByDefaults = [] }: Evidence): readonly Problem[] {
  return findingsOn(affectedByDefaults.filter(({ kind }) => kind !== "grant")).map((finding) => ({
    problem: "default-policy-omitted",
    ...finding,
  }));
}

/** A narrow grant, or an export without a policy that is not the default, may be intended. */
export function policyRemarks({
  affectedByDefaults = [],
  policies = new Map(),
  exports,
  pausedArchives = [],
}: Evidence): readonly Remark[] {
  const grants = findingsOn(affectedByDefaults.filter(({ kind }) => kind === "grant"));
  const exported = [...exports, ...pausedArchives].map(({ path }) => path);
  const omissions = omittedPolicies(exported, policies).filter(({ omittedDefault }) => omittedDefault === undefined);
  return [
    ...grants.map((finding) => ({ remark: "default-policy-omitted", ...finding })),
    ...omissions.map((omission) => ({
      remark: "policy-not-exported",
      text: `the export of ${omissionText(omission)}`,
      advice: "create an export for each policy that you need",
    })),
  ];
}

function findingsOn(objects: readonly AffectedObject[]): readonly Pick<Problem, "text" | "advice">[] {
  return Array.from(Map.groupBy(objects, ({ kind }) => kind)).flatMap(([kind, ofKind]) =>
    Array.from(
      Map.groupBy(ofKind, ({ omission }) => omissionText(omission)),
      ([cause, affected]) => {
        const names = [...new Set(affected.map(({ name }) => name))];
        return { text: `${cause}, which affects ${listed(names, MAX_NAMED)}`, advice: OMISSION_ADVICE[kind] };
      },
    ),
  );
}
