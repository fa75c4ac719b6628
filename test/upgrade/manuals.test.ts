import { readFileSync } from "node:fs";
import type { Session } from "@ringtide/client";
import { asRingtideError } from "@ringtide/common";
import { HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import type { NodeProcess, Version } from "../robustness/support/node-process.ts";
import { connectPinned } from "../robustness/support/pinned-session.ts";
import { releasedNodes } from "./support/released-nodes.ts";
import { PREVIOUS } from "./support/releases.ts";
import { VERSIONS } from "./support/versions.ts";

type Manual = Readonly<Record<string, readonly string[]>>;

interface Outcome {
  readonly sql: string;
  readonly error?: string;
  /** Only for SELECT, because SHOW statements may gain columns. */
  readonly columns?: readonly string[];
}

/** The series that most examples assume. */
const ROWS = ["d1", "d2"].map(
  (device) => `INSERT INTO root.sg.${device}(time, s1, s2, temperature, name) VALUES (100, 1.5, 7, 20.5, 'pump')`,
);

/** A password for root would end the session, which has none. */
const LOCKS_OUT = /^ALTER USER root /;

async function outcomeOf(session: Session, sql: string): Promise<Outcome> {
  try {
    const result = await session.execute(sql);
    await result.toArray();
    if (!sql.startsWith("SELECT")) return { sql };
    return { sql, columns: result.columns.map(({ name, type }) => `${name} ${type}`) };
  } catch (error) {
    return { sql, error: asRingtideError(error).code };
  }
}

/** Runs each page on a new node, so that the pages do not interfere. */
async function runPage(version: Version, statements: readonly string[]): Promise<Outcome[]> {
  const [node] = (await releasedNodes(PREVIOUS.commit, 1)).nodes as [NodeProcess];
  await node.startAs(version, ["--default_replica_num", "1"]);
  const session = await connectPinned(node.rpc, HANG_LIMIT_MS);
  const createsThem = statements.some((sql) => /^CREATE .* root\.sg\b/.test(sql));
  for (const sql of createsThem ? [] : ROWS) await session.execute(sql);
  const ordered = statements.toSorted((a, b) => Number(LOCKS_OUT.test(a)) - Number(LOCKS_OUT.test(b)));
  const outcomes: Outcome[] = [];
  for (const sql of ordered) outcomes.push(await outcomeOf(session, sql));
  await session.close();
  await node.kill();
  return outcomes;
}

const MANUAL: Manual = JSON.parse(readFileSync(`${VERSIONS}/${PREVIOUS.commit}/manual.json`, "utf8"));
const PAGES = Object.entries(MANUAL).map(([page, statements]) => ({ page, statements }));

it.for(PAGES)(`the SQL of $page in ${PREVIOUS.number} still works`, async ({ page, statements }, { skip }) => {
  const then = await runPage("released", statements);
  // The others are syntax summaries, are in another language, or need more than the page sets up.
  const worked = (_: Outcome, at: number): boolean => then[at]?.error === undefined;
  console.log(`${page}: ${then.filter(worked).length} of ${then.length} examples run on the release`);
  skip(!then.some(worked), "no example runs on the release");
  const now = await runPage("today", statements);
  expect(now.filter(worked)).toEqual(then.filter(worked));
});
