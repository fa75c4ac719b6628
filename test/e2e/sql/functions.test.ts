import { connect, type Session } from "@ringtide/client";
import { asRingtideError } from "@ringtide/common";
import { Dice } from "@ringtide/testkit/sql-model/dice";
import {
  ALL_FUNCTIONS,
  callText,
  FUNCTIONS,
  POSITIONS,
  placedCall,
  placesData,
  randomCall,
} from "@ringtide/testkit/sql-model/function-places";
import { ask } from "@ringtide/testkit/sql-model/model";
import { type AskedInto, withInto } from "@ringtide/testkit/sql-model/random-intos";
import { writeSeries } from "@ringtide/testkit/sql-model/write-series";
import { amount, SEED } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { askRound } from "../../support/ask-nodes.ts";
import { rpcAddresses } from "../../support/cluster.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";

/* Tests functions in statements that need a node. packages/query/test/function-places.model.test.ts covers SELECT. */

let addresses: readonly string[];
let session: Session;

beforeAll(async () => {
  addresses = rpcAddresses(await sharedCluster());
  session = await connect({ addresses });
});

afterAll(() => session.close());

it("INTO writes the result of each function", async () => {
  const dice = new Dice(SEED);
  const data = placesData(dice);
  await writeSeries(dice, [session], data);
  const intos = FUNCTIONS.flatMap((name) => {
    const found: AskedInto[] = [];
    for (const ofPlace of dice.shuffled(POSITIONS)) {
      if (found.length === amount(1, POSITIONS.length)) break;
      // IoTDB's dialects have no `lag`.
      const dialect = name === "lag" ? "ringtide" : undefined;
      const { question } = placedCall(name, ...randomCall(dice, name, ofPlace), dialect);
      const asked = question && withInto(question, data);
      if (asked !== undefined) found.push(asked);
    }
    expect(found, name).not.toEqual([]);
    return found;
  });
  for (let from = 0; from < intos.length; from += 25)
    await askRound(addresses, { seed: SEED, data, questions: [], fixed: [], intos: intos.slice(from, from + 25) });
});

it("no function causes an INTERNAL error in the conditions of other statements", async () => {
  await session.execute("INSERT INTO root.others.d(time, s) VALUES (1, 1)");
  const statements = ALL_FUNCTIONS.flatMap((name) => {
    const of = (input: string) => callText(name, "DOUBLE", () => input);
    return [
      `SHOW QUERIES WHERE ${of("ElapsedTime")} IS NULL`,
      `SHOW QUERIES ORDER BY ${of("Statement")}`,
      `SELECT LAST s FROM root.others.d WHERE ${of("(time + 0)")} IS NULL`,
      `SELECT LAST s FROM root.others.d ORDER BY ${of("value")}`,
      `DELETE FROM root.others.d.s WHERE ${of("(time + 0)")} > 5`,
      `SHOW TIMESERIES root.others.** WHERE ${of("(time + 0)")} > 5`,
    ];
  });
  const faults: string[] = [];
  for (const sql of statements) {
    const error = await ask(session, sql).then(() => undefined, asRingtideError);
    if (error !== undefined && !/^(?:SQL_|TYPE_MISMATCH|UNSUPPORTED)/.test(error.code))
      faults.push(`${sql}: ${error.code}: ${error.message}`);
  }
  expect(faults.slice(0, 10)).toEqual([]);
});

it("RENAME of a series gives advice that works", async () => {
  await session.execute("INSERT INTO root.old.d(time, s) VALUES (1, 1)");
  for (const from of ["s", "root.old.d.s"])
    await expect(session.execute(`ALTER TIMESERIES root.old.d.s RENAME ${from} TO t`)).rejects.toMatchObject({
      code: "PROPERTY_INVALID",
      message: expect.stringContaining("UPSERT ALIAS=name"),
    });
  await session.execute("ALTER TIMESERIES root.old.d.s UPSERT ALIAS=t");
  await ask(session, "SELECT ** INTO root.new.::(::) FROM root.old");
  expect((await ask(session, "SELECT t FROM root.old.d", "strong")).rows).toHaveLength(1);
  expect((await ask(session, "SELECT s FROM root.new.d", "strong")).rows).toHaveLength(1);
});
