import { EPOCH_MS } from "@ringtide/testkit";
import { expect, it } from "vitest";
import { backingUp, refusal } from "../../../../test/support/backing-up.ts";

/** The item, the target below the query's own path, and the clauses after `GROUP BY time(2s)`. */
const QUERIES = [
  ["sum(kwh * 2)", "all(v)", ", TAGS(line)"],
  ["max_by(kwh, kwh)", "all(v)", ", TAGS(line)"],
  ["sum(difference(kwh))", "all(v)", ", TAGS(line)"],
  ["increase(kwh)", "all(v)", ", LEVEL = 2 ALIGN BY TAGS()"],
  ["sum(difference(kwh))", "all(v)", ", LEVEL = 2 ALIGN BY TAGS()"],
  ["integral(locf(kwh), 1s)", "all(v)", ", LEVEL = 2 ALIGN BY TAGS()"],
  ["sum(difference(kwh))", "all(v)", " ALIGN BY TAGS(line)"],
  ["sum(difference(slow))", "all(v)", " ALIGN BY TAGS(line)"],
  ["integral(locf(kwh), 1s)", "all(v)", " ALIGN BY TAGS(line)"],
  ["count_if(kwh > 200)", "all(v)", " ALIGN BY TAGS(line)"],
  ["avg(slow)", "::(v)", " FILL(previous) ALIGN BY DEVICE"],
  ["sum(lag(kwh))", "all(v)", " ALIGN BY TAGS(line)"],
  ["sum(kwh)", "all(v)", " WITHOUT NULL ANY ALIGN BY TAGS(line)"],
  ["duration(kwh)", "all(v)", ", state, LEVEL = 2"],
  ["rate(kwh)", "all(v)", ", state, TAGS(line)"],
  ["duration(kwh)", "::(v)", ", EPISODE(state = 's1'), device"],
  ["sum(kwh)", "::(v)", ", EPISODE(state = 's1'), device WITHOUT NULL ANY"],
  ["rate(kwh)", "all(v)", ", EPISODE(state = 's1'), TAGS(line)"],
] as const;

function selectInto([item, target, clauses]: readonly string[], name: string, where = ""): string {
  return `SELECT ${item} INTO root.out.${name}.${target} FROM root.hall.*.* ${where} GROUP BY time(2s)${clauses}`;
}

it("a continuous query with combined groups stores what one SELECT INTO does", async () => {
  const at = await backingUp({ nodes: 1 });
  await at.cluster.run(2000);
  for (const machine of [1, 2]) {
    const start = EPOCH_MS - 10_000 + machine;
    const counts = Array.from({ length: 32 }, (_, i) => `(${start + i * 1250}, ${i * i * machine})`);
    const states = Array.from({ length: 9 }, (_, i) => `(${start + i * 5000}, 's${i % 2}')`);
    // The second machine's previous point is far older than that of its tag set.
    const slow = (machine === 1 ? [0, 17, 19, 21, 23, 25] : [0, 24]).map(
      (second) => `(${start + second * 1000}, ${second})`,
    );
    await at.sql(
      `INSERT INTO root.hall.line:a.m${machine}(time, slow) VALUES ${slow.join()}`,
      `INSERT INTO root.hall.line:a.m${machine}(time, kwh) VALUES ${counts.join()}`,
      `INSERT INTO root.hall.line:a.m${machine}(time, state) VALUES ${states.join()}`,
    );
  }
  for (const [i, query] of QUERIES.entries())
    expect
      .soft(await refusal(at.sql(`CREATE CQ q${i} BEGIN ${selectInto(query, `q${i}`)} END`)), query.join(" "))
      .toBe("no error");
  await at.cluster.run(21_000 - at.cluster.world.nowMs);
  const stored = (name: string): Promise<string[]> =>
    at.rows(`SELECT ** FROM root.out.${name} WHERE time >= ${EPOCH_MS + 10_000} AND time < ${EPOCH_MS + 18_000}`);
  for (const [i, query] of QUERIES.entries()) {
    const sql = selectInto(query, `once${i}`, `WHERE time >= ${EPOCH_MS - 10_000}`);
    expect.soft(await refusal(at.sql(sql)), sql).toBe("no error");
    const expected = await stored(`once${i}`);
    expect.soft(expected, sql).not.toEqual([]);
    expect.soft(await stored(`q${i}`), sql).toEqual(expected);
  }
});
