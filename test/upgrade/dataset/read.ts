import type { ExecuteOptions, Session } from "@ringtide/client";
import { type Answer, answerOf } from "../support/answers.ts";
import { COLUMNS, DEVICES, deviceName, ROWS, timeOf, valuesAt } from "./regular.ts";

const OVERVIEW = [
  "SHOW STORAGE GROUP",
  "SHOW TIMESERIES",
  "SHOW DEVICES",
  "SHOW ALL TTL",
  "COUNT TIMESERIES GROUP BY LEVEL = 1",
  "SELECT LAST * FROM root.made, root.types, root.odd",
  "LIST USER",
  "LIST PRIVILEGES USER keeper",
];
const REGULAR = /^root\.plant\./;

/** Reads everything in the cluster except the rows of the regular devices. */
export async function readOdd(session: Session, options?: ExecuteOptions): Promise<Answer[]> {
  // Not `answerOf`, which replaces a long path by its digest.
  const listed = await (await session.execute("SHOW DEVICES")).toArray();
  const devices = listed.map(({ values }) => String(values[0])).filter((device) => !REGULAR.test(device));
  const statements = [...OVERVIEW, ...devices.map((device) => `SELECT * FROM ${device}`)];
  const answers: Answer[] = [];
  for (const statement of statements) answers.push(await answerOf(session, statement, options));
  return answers;
}

/**
 * Compares each row of the regular devices with the row that was written. Returns the number of points, or fails at the
 * first difference.
 */
export async function checkRegular(session: Session, options?: ExecuteOptions): Promise<number> {
  let points = 0;
  for (let device = 0; device < DEVICES; device++) {
    const names = COLUMNS.map(({ name }) => name).join(", ");
    const result = await session.execute(`SELECT ${names} FROM ${deviceName(device)}`, options);
    let row = 0;
    for await (const { time, values } of result) {
      const written = valuesAt(device, row);
      if (time !== timeOf(row) || written.some((value, c) => value !== values[c]))
        throw new Error(`${deviceName(device)}, row ${row}: ${time} ${values.join(" ")}, not ${written.join(" ")}`);
      row++;
      points += values.length;
    }
    if (row !== ROWS) throw new Error(`${deviceName(device)} has ${row} rows, not ${ROWS}`);
  }
  return points;
}
