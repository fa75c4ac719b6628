import type { NamedCommand, VerifiedReplica, VerifyReport } from "@ringtide/client";
import { bytesText, printable } from "@ringtide/common";
import type { Answer } from "./command.ts";
import { table } from "./table.ts";

interface VerifyOptions {
  /** Limits the comparison to groups with devices of this storage group. */
  readonly storageGroup?: string | undefined;
  /** Whether to also compare the full content of the replicas at one log position. */
  readonly isAdvanced?: boolean;
}
type Group = VerifyReport["groups"][number];

export async function compareReplicas(
  ask: (command: NamedCommand<"verify">) => Promise<VerifyReport>,
  options: VerifyOptions,
): Promise<Answer> {
  const { storageGroup, isAdvanced = false } = options;
  const scope = storageGroup === undefined ? {} : { storageGroup };
  const report = await ask({ do: "verify", ...scope, ...(isAdvanced && { isAdvanced }) });
  const { isBad, isUnknown } = outcomeOf(report, options);
  return { json: report, text: verifyText(report, options), isBad, isUnknown };
}

function outcomeOf({ groups }: VerifyReport, { isAdvanced }: VerifyOptions) {
  const replicas = groups.flatMap((group) => group.replicas);
  const isWrong = ({ kind }: VerifiedReplica["problems"][number]) => kind !== "orphaned";
  const isCompared = isAdvanced !== true || groups.every(({ comparedAt }) => comparedAt !== undefined);
  return {
    isBad: replicas.some(({ state, problems }) => state === "differs" || problems.some(isWrong)),
    isCompared,
    isUnknown: !isCompared || replicas.some(({ state }) => state === "unknown"),
  };
}

export function verifyText(report: VerifyReport, options: VerifyOptions = {}): string {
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
  const { isBad, isCompared, isUnknown } = outcomeOf(report, options);
  const hasMajority = report.groups.every(({ difference }) => difference?.hasMajority !== false);
  if (isBad && hasMajority) lines.push(`some replicas are damaged or have diverged. ${adviceFor(report)}`);
  else if (!isBad && !isUnknown) lines.push("all replicas agree");
  if (!isCompared) lines.push("inconclusive: a group has no leader, or its replicas could not be compared");
  else if (isUnknown)
    lines.push(
      "inconclusive: some replicas are unavailable, or have no file in common with the others yet (FLUSH creates one)",
    );
  return [rows.toString(), ...lines].join("\n");
}

function adviceFor({ groups }: VerifyReport): string {
  // State digests do not cover compacted files, so nodes do not detect a difference in those by themselves.
  const isUnnoticed = ({ replicas, difference }: Group) =>
    difference === undefined && replicas.some(({ problems }) => problems.some(({ kind }) => kind === "differing"));
  let advice = "Nodes repair this automatically: run verify again later";
  if (groups.some(({ replicas }) => replicas.some(({ staysOut }) => staysOut)))
    advice = "A replica that is out of service needs operator action";
  else if (groups.some(isUnnoticed))
    advice = "Run nodetool verify --advanced to trigger the repair of a differing file";
  const lost = groups.flatMap(({ replicas }) => damagedEverywhere(replicas))[0];
  if (lost === undefined) return advice;
  const file = printable(lost);
  return `${advice}. If ${file} stays damaged, no node has an intact copy: nodetool repair --accept-loss ${file} shows what is lost`;
}

/** Returns the files that are damaged on every replica, though possibly in different places. */
function damagedEverywhere(replicas: readonly VerifiedReplica[]): readonly string[] {
  const [first = [], ...others] = replicas.map(({ problems }) =>
    problems.flatMap(({ kind, file }) => (kind === "damaged" ? [file] : [])),
  );
  return first.filter((file) => others.every((files) => files.includes(file)));
}

/** Describes a divergence: its log position, what differs, the release of each node, and what happens next. */
function differenceLines({ group, replicas, difference }: Group): readonly string[] {
  if (difference === undefined) return [];
  const { since, hasMajority } = difference;
  const states = replicas.map(({ node, release = "unknown", state, differsIn = [] }) => {
    const kinds = differsIn.length > 0 ? ` in ${differsIn.join(", ")}` : "";
    return `  node ${node} (release ${release}) ${state}${kinds}`;
  });
  const next = hasMajority
    ? "diverged replicas will receive the state of the majority within minutes"
    : "no majority agrees, so nothing is repaired: keep the data directories of all these nodes, and report the problem";
  const needsHelp = hasMajority && replicas.some(({ staysOut }) => staysOut);
  const first = `${group} diverged at or before log entry ${since}:`;
  return [first, ...states, ...(needsHelp ? [] : [`  ${next}`])];
}

function outLines({ group, replicas }: Group): readonly string[] {
  return replicas
    .filter(({ staysOut }) => staysOut)
    .map(
      ({ node }) =>
        `${group} on node ${node} diverged twice within a day, and stays out of service. Test the memory of that machine, then run: nodetool repair --full --node ${node}`,
    );
}
