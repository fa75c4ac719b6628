import { databasePath, listed, omissionText, omittedPolicies, type PolicyMap } from "@ringtide/common";
import { quoted } from "@ringtide/program";
import type { Problem, Remark } from "@ringtide/proto";
import { type AffectedObject, OMISSION_ADVICE } from "@ringtide/session";
import type { Evidence } from "./facts.ts";

const MAX_NAMED = 10;

type Finding = Required<Pick<Problem, "text" | "advice" | "formerDefaults">>;

/** Finds the alerts, continuous queries and exports that miss the points of a default retention policy. */
export function policyProblems({ affectedByDefaults = [] }: Evidence): readonly Problem[] {
  return findingsOn(affectedByDefaults.filter(({ kind }) => kind !== "grant")).map(omittedDefaultProblem);
}

export function omittedDefaultProblem({ text, advice, formerDefaults }: Finding): Problem {
  const flag = `--former-default ${formerDefaults.map((path) => quoted(path)).join(" ")}`;
  return {
    problem: "default-policy-omitted",
    text,
    advice: `${advice}. If the omission is intended, run doctor with ${flag}`,
    formerDefaults,
  };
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
    ...grants.map(({ text, advice }) => ({ remark: "default-policy-omitted", text, advice })),
    ...omissions.map((omission) => ({
      remark: "policy-not-exported",
      text: `the export of ${omissionText(omission)}`,
      advice: "create an export for each policy that you need",
    })),
    ...hiddenPolicies(policies),
  ];
}

/** Inserts follow no alias, and not every protocol can show the notes of a query. */
function* hiddenPolicies(policies: PolicyMap): Generator<Remark> {
  for (const [database, { aliased, paths }] of policies) {
    if (aliased === undefined) continue;
    const path = databasePath(database);
    if (paths.includes(path))
      yield {
        remark: "policy-hidden",
        text: `in queries on ${path}, its own series hide those of the retention policy ${aliased}`,
        advice: `name both paths in queries, or write only to ${aliased}`,
      };
  }
}

function findingsOn(objects: readonly AffectedObject[]): readonly Finding[] {
  return Array.from(Map.groupBy(objects, ({ kind }) => kind)).flatMap(([kind, ofKind]) =>
    Array.from(
      Map.groupBy(ofKind, ({ omission }) => omissionText(omission)),
      ([cause, affected]) => {
        const names = [...new Set(affected.map(({ name }) => name))];
        const formerDefaults = [...new Set(affected.map(({ omission }) => omission.path))];
        return {
          text: `${cause}, which affects ${listed(names, MAX_NAMED)}`,
          advice: OMISSION_ADVICE[kind],
          formerDefaults,
        };
      },
    ),
  );
}
