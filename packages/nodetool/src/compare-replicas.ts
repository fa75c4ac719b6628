import type { OperatorCommand, VerifiedReplica, VerifyReport } from "@ringtide/client";
import { bytesText, printable } from "@ringtide/common";
import type { Answer } from "./command.ts";
import { table } from "./table.ts";

interface Question {
  /** Only groups that have devices of it. */
  readonly storageGroup?: string | undefined;
  /** Also compares all that the replicas have at one position of their log. */
  readonly isAdvanced?: boolean;
}
type Group = VerifyReport["groups"][number];

/** Asks whether the replicas agree. */
export async function compareReplicas(
  ask: (question: OperatorCommand) => Promise<VerifyReport>,
  question: Question,
): Promise<Answer> {
  const { storageGroup, isAdvanced = false } = question;
  const scope = storageGroup === undefined ? {} : { storageGroup };
  const report = await ask({ do: "verify", ...scope, ...(isAdvanced && { isAdvanced }) });
  const { isBad, isUnknown } = outcomeOf(report, question);
  return { json: report, text: verifyText(report, question), isBad, isUnknown };
}

function outcomeOf({ groups }: VerifyReport, { isAdvanced }: Question) {
  const replicas = groups.flatMap((group) => group.replicas);
  const isWrong = ({ kind }: VerifiedReplica["problems"][number]) => kind !== "orphaned";
  const isCompared = isAdvanced !== true || groups.every(({ comparedAt }) => comparedAt !== undefined);
  return {
    isBad: replicas.some(({ state, problems }) => state === "differs" || problems.some(isWrong)),
    isCompared,
    isUnknown: !isCompared || replicas.some(({ state }) => state === "unknown"),
  };
}

export function verifyText(report: VerifyReport, question: Question = {}): string {
  const rows = table(["Group", "Node", "State", "Files", "Size"]);
  const lines: string[] = [];
  for (const group of report.groups) {
    for (const { node, state, files, bytes, problems } of group.replicas) {
      rows.push([group.group, node, state, files, bytesText(bytes)]);
      for (const { kind, file } of problems)
        lines.push(`${kind}: ${printable(file)} of ${group.group} on node ${node}`);
    }
    lines.push(...differenceLines(group), ...outLines(group));
  }
  const { isBad, isCompared, isUnknown } = outcomeOf(report, question);
  const hasMajority = report.groups.every(({ difference }) => difference?.hasMajority !== false);
  if (isBad && hasMajority) lines.push(`not all replicas are whole and agree. ${adviceFor(report)}`);
  else if (!isBad && !isUnknown) lines.push("all replicas agree");
  if (!isCompared)
    lines.push("could not tell: a group has no leader, or some nodes run an older release than this comparison needs");
  else if (isUnknown)
    lines.push(
      "could not tell: some replicas are not there, or have no file in common with the others yet. FLUSH closes one",
    );
  return [rows.toString(), ...lines].join("\n");
}

function adviceFor({ groups }: VerifyReport): string {
  // State digests leave out the files of merges, so nodes do not notice that.
  const isUnnoticed = ({ replicas, difference }: Group) =>
    difference === undefined && replicas.some(({ problems }) => problems.some(({ kind }) => kind === "differing"));
  let advice = "Nodes mend this by themselves: ask again";
  if (groups.some(({ replicas }) => replicas.some(({ staysOut }) => staysOut)))
    advice = "What stays out of service needs your help";
  else if (groups.some(isUnnoticed))
    advice = "Nodes mend a differing file once nodetool verify --advanced has found it";
  const lost = groups.flatMap(({ replicas }) => damagedEverywhere(replicas))[0];
  if (lost === undefined) return advice;
  const file = printable(lost);
  return `${advice}. If ${file} stays damaged, no node has all of it: nodetool repair --accept-loss ${file} says what is lost`;
}

/** Files that are damaged on each replica. Each may have another part of them. */
function damagedEverywhere(replicas: readonly VerifiedReplica[]): readonly string[] {
  const [first = [], ...others] = replicas.map(({ problems }) =>
    problems.flatMap(({ kind, file }) => (kind === "damaged" ? [file] : [])),
  );
  return first.filter((file) => others.every((files) => files.includes(file)));
}

/** Since when the replicas of a group differ, in what, which releases they run, and what happens next. */
function differenceLines({ group, replicas, difference }: Group): readonly string[] {
  if (difference === undefined) return [];
  const { since, hasMajority } = difference;
  const states = replicas.map(({ node, release = "unknown", state, differsIn = [] }) => {
    const kinds = differsIn.length > 0 ? ` in ${differsIn.join(", ")}` : "";
    return `  node ${node} (release ${release}) ${state}${kinds}`;
  });
  const next = hasMajority
    ? "what differs gets the state of the majority within minutes"
    : "no majority agrees, so nothing is changed: keep the data directories of all these nodes, and report it";
  const needsHelp = hasMajority && replicas.some(({ staysOut }) => staysOut);
  const first = `${group} differs at entry ${since} of its log, and maybe since before:`;
  return [first, ...states, ...(needsHelp ? [] : [`  ${next}`])];
}

function outLines({ group, replicas }: Group): readonly string[] {
  return replicas
    .filter(({ staysOut }) => staysOut)
    .map(
      ({ node }) =>
        `${group} on node ${node} has differed twice within a day, and stays out of service. Test the memory of that machine, then: nodetool repair --full --node ${node}`,
    );
}
