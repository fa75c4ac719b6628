import type { Session } from "@ringtide/client";
import { expect } from "vitest";
import type { SiteNode } from "../dataset/site.ts";
import { readWorksObjects, type WorksObjects } from "../dataset/works.ts";
import { type Answer, answerOf, firstColumn } from "./answers.ts";

/** The columns of alerts and continuous queries that describe their latest run. */
const OF_LATEST_RUN = /^(node|last run|matched|blind|blind spots|checked since|last window|lag|skipped|points) [A-Z]/;

function lastingCells({ columns, rows }: Answer): object[] {
  return rows.map((row) =>
    Object.fromEntries(columns.flatMap((column, at) => (OF_LATEST_RUN.test(column) ? [] : [[column, row[at]]]))),
  );
}

/** Compares the objects that a release stored from `dataset/works.ts`. A statement may have gained columns. */
export async function expectWorksObjects(node: SiteNode, session: Session, recorded: WorksObjects): Promise<void> {
  const comparable = (objects: WorksObjects): object => ({ ...objects, answers: objects.answers.map(lastingCells) });
  await expect.poll(async () => comparable(await readWorksObjects(node, session))).toMatchObject(comparable(recorded));
}

/** Uses the device tags and the deletions that a release stored from `dataset/works.ts`. */
export async function useStoredWorks(session: Session): Promise<void> {
  const ask = (statement: string): Promise<Answer> => answerOf(session, statement, { consistency: "strong" });

  for (const device of ["m1", "m2"]) await ask(`INSERT INTO root.works.hall.${device}(time, c) VALUES (3, 5)`);
  expect(firstColumn(await ask("SHOW TIMESERIES root.works.hall.*.c WHERE line = 'a'"))).toEqual([
    "root.works.hall.m1.c",
  ]);
  expect(firstColumn(await ask("SHOW TIMESERIES root.works.hall.*.c WHERE line = 'b'"))).toEqual([
    "root.works.hall.m2.c",
  ]);

  const { rows } = await ask("SHOW DELETIONS");
  const numbers = rows.filter((row) => row.join().includes("root.works.pump")).map(([number]) => number);
  expect(numbers).toHaveLength(2);
  await ask(`UNDO DELETION ${numbers.join(", ")}`);
  expect((await ask("SELECT bar, rpm FROM root.works.pump")).rows).toEqual([
    [1, -127, 10],
    [2, 5, 20],
    [3, -127, 30],
    [4, 6, 40],
    [5, 7, 50],
  ]);
}
