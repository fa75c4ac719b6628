import { databasePath, listed, omissionText, omittedPolicies, type PolicyMap } from "@ringtide/common";
import type { Problem, Remark } from "@ringtide/proto";
import { type AffectedObject, OMISSION_ADVICE } from "@ringtide/session";
import type { Evidence } from "./facts.ts";

const MAX_NAMED = 10;

type Finding = Pick<Problem, "text" | "advice">;

/** Finds the alerts and continuous queries whose input has moved to another default retention policy. */
export function policyProblems({ affectedByDefaults = [] }: Evidence): readonly Problem[] {
  return findingsOn(affectedByDefaults.filter(({ isStarved }) => isStarved)).map(({ text, advice }) => ({
    problem: "default-policy-omitted",
    text: `${text}; only the default policy has newer points`,
    advice,
  }));
}

/** Every other omission may be intended, and so must not change the exit code. */
export function policyRemarks({
  affectedByDefaults = [],
  policies = new Map(),
  statuses,
  exports,
  pausedArchives = [],
}: Evidence): readonly Remark[] {
  const findings = [...findingsOn(affectedByDefaults.filter(({ isStarved }) => !isStarved)), ...syncFindings(statuses)];
  const exported = [...exports, ...pausedArchives].map(({ path }) => path);
  const omissions = omittedPolicies(exported, policies).filter(({ omittedDefault }) => omittedDefault === undefined);
  return [
    ...findings.map(({ text, advice }) => ({ remark: "default-policy-omitted", text, advice })),
    ...omissions.map((omission) => ({
      remark: "policy-not-exported",
      text: `the export of ${omissionText(omission)}`,
      advice: "create an export for each policy that you need",
    })),
    ...hiddenPolicies(policies),
  ];
}

function* syncFindings(statuses: Evidence["statuses"]): Generator<Finding> {
  for (const [node, status] of statuses)
    for (const { centre, text } of status?.senderOmissions ?? [])
      yield {
        text: `the sync client on node ${node} does not send all new points to ${centre}: ${text}`,
        advice: "unless that is intended, change the setting and restart the sync client",
      };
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
        const names = affected.map(({ name, checkError }) =>
          checkError === undefined ? name : `${name} (not checked for new points: ${checkError})`,
        );
        return {
          text: `${cause}, which affects ${listed([...new Set(names)], MAX_NAMED)}`,
          advice: OMISSION_ADVICE[kind],
        };
      },
    ),
  );
}
