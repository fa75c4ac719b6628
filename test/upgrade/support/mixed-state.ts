import type { Session } from "@ringtide/client";
import { isFull } from "@ringtide/testkit/testing";
import type { NodeProcess, Version } from "../../robustness/support/node-process.ts";
import { caughtUp } from "../../support/cluster.ts";
import { type Correction, MIXED_CASES, type MixedCase } from "../mixed-cases.ts";
import { answerOf } from "./answers.ts";
import { isBefore, PREVIOUS } from "./releases.ts";

interface Asked {
  readonly node: NodeProcess;
  readonly session: Session;
}

/** The outcome of writing a case through one node. */
interface Written {
  readonly at: Asked;
  readonly group: string;
  readonly outcomes: readonly string[];
}

/** The result of a case, as one node reads it. */
interface Seen {
  readonly writer: Version;
  readonly reader: Version;
  readonly text: string;
}

/** Runs each case on every node. Returns the differences that are not allowed, and the number of results compared. */
export async function compareNodes(step: string, asked: readonly Asked[]) {
  const isMixed = asked.some(({ node }) => node.version === "released");
  const cases = MIXED_CASES.filter(({ needs }) => !(isMixed && needs !== undefined && isBefore(PREVIOUS, needs)));
  // In a short run, only one node of each version writes. All nodes read.
  const writers = isFull ? asked : Array.from(new Map(asked.map((at) => [at.node.version, at])).values());
  const written = await Promise.all(
    cases.map((one, c) => Promise.all(writers.map((at, i) => write(one, at, `root.${step}${c}via${i}`)))),
  );
  await caughtUp(asked.map(({ node }) => node.rpc));
  const seen = await Promise.all(cases.map((one, c) => readEverywhere(one, written[c] ?? [], asked)));
  return {
    differences: cases.flatMap((one, c) => differencesOf(one, seen[c] ?? [])),
    answers: cases.reduce((sum, { read }, c) => sum + read.length * (seen[c]?.length ?? 0), 0),
  };
}

async function write(one: MixedCase, at: Asked, group: string): Promise<Written> {
  const outcomes: string[] = [];
  for (const sql of one.write) {
    const affected = at.session.execute(named(sql, group)).then((result) => result.affected);
    outcomes.push(`${sql}: ${await affected.catch(codeOf)}`);
  }
  return { at, group, outcomes };
}

async function readEverywhere(one: MixedCase, written: readonly Written[], asked: readonly Asked[]): Promise<Seen[]> {
  const seen: Seen[] = [];
  for (const { at, group, outcomes } of written) {
    for (const { node, session } of asked) {
      for (const consistency of ["strong", "weak"] as const) {
        const answers = one.read.map((sql) => answerOf(session, named(sql, group), { consistency }).catch(codeOf));
        const text = JSON.stringify([outcomes, ...(await Promise.all(answers))]).replaceAll(group, "$g");
        seen.push({ writer: at.node.version, reader: node.version, text });
      }
    }
  }
  return seen;
}

const named = (sql: string, group: string): string => sql.replaceAll("$d", `${group}.d`).replaceAll("$g", group);

/** Returns the error code, which is compared like any result. An error without a code fails the test. */
function codeOf(error: unknown): string {
  if (error instanceof Error && "code" in error) return String(error.code);
  throw error;
}

function differencesOf(one: MixedCase, seen: readonly Seen[]): string[] {
  const { name, writesCorrected, answersCorrected } = one;
  const lacks = (correction: Correction | undefined) =>
    correction !== undefined && isBefore(PREVIOUS, correction.since);
  const alike = Map.groupBy(seen, ({ writer, reader }) =>
    [lacks(writesCorrected) ? writer : "", lacks(answersCorrected) ? reader : ""].join(" "),
  );
  return Array.from(alike.values()).flatMap((group) => {
    const texts = Map.groupBy(group, ({ text }) => text);
    if (texts.size === 1) return [];
    const each = Array.from(texts, ([text, who]) => {
      const pairs = new Set(who.map(({ writer, reader }) => `written through ${writer}, read at ${reader}`));
      return `  ${[...pairs].join("; ")}:\n    ${text}`;
    });
    return [`${name}:\n${each.join("\n")}`];
  });
}
