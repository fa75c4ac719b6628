import { expect } from "vitest";
import { groupOfDevice } from "../../support/long-results.ts";
import type { UpgradeCase } from "../rolling/upgrade-case.ts";

const START_MS = Date.parse("2020-01-01T00:00:00Z");
const HOUR_MS = 3_600_000;
/** Each hall has the same two devices. There are several, so that released nodes lead the groups of some. */
const HALLS = Array.from({ length: 6 }, (_, at) => `root.meanings.h${at}`);

function writesOf(hall: string): readonly string[] {
  const insert = (device: string, temps: readonly number[], kw: number): string => {
    const rows = temps.map((temp, hour) => `(${START_MS + hour * HOUR_MS}, ${temp}.0, ${kw}.0)`);
    return `INSERT INTO ${hall}.${device}(time, temp, kw) VALUES ${rows.join(", ")}`;
  };
  return [
    insert("a", [100, 20, 20], 3),
    insert("b", [20, 99, 20], 30),
    `INSERT INTO ${hall}.a(time, state, mode, \`set mode\`) VALUES (${START_MS}, 'on', 'auto', 'auto')`,
  ];
}

/** `@` stands for the hall. A row begins with its hour, if it has a time. */
const ANSWERS: Readonly<Record<string, readonly string[]>> = {
  "SELECT temp FROM @.* WHERE temp > 95": ["0: 100,null", "1: null,99"],
  "SELECT temp FROM @.a, @.b WHERE temp > 95": ["0: 100,null", "1: null,99"],
  "SELECT count(temp) FROM @.* WHERE temp > 95 GROUP BY LEVEL = 2": ["2"],
  "SELECT max(temp) FROM @.* GROUP BY time(1h) HAVING max(temp) > 95": ["0: 100,null", "1: null,99"],
  "SELECT temp * kw FROM @.* LIMIT 1": ["0: 300,600"],
  "SELECT temp FROM @.b WHERE @.a.temp > 95": ["0: 20"],
  "SELECT temp*1.8+32 FROM @.a": ["0: 212", "1: 68", "2: 68"],
  "SELECT avg(temp*kw) FROM @.*": ["140,1390"],
  "SELECT temp FROM @.b WHERE temp-kw>5": ["1: 99"],
  "SELECT duration_if(state = 'on') FROM @.a": ["7200"],
  "SELECT count(temp) FROM @.a GROUP BY time(1h)": ["0: 1", "1: 1", "2: 1"],
  "SELECT count_if(temp < 50), count_if(temp < 50, 1) FROM @.a": ["2,1"],
  "SELECT avg(locf(temp)) FROM @.a": ["60"],
  "SELECT sum(difference(temp)) FROM @.* ALIGN BY TAGS()": ["-80"],
  [`SELECT state, temp FROM @.a WHERE time > ${START_MS} FILL(previous)`]: ["1: on,20", "2: on,20"],
};

const AMBIGUOUS = ["SELECT percentile(temp, 0.95) FROM @.a", 'SELECT temp FROM @.a WHERE mode = "set mode"'];

const check: UpgradeCase["whileMixed"] = async ({ session }) => {
  // At this level, the leaders read.
  const execute = (sql: string) => session.execute(sql, { consistency: "strong" });
  for (const hall of HALLS) {
    for (const [text, expected] of Object.entries(ANSWERS)) {
      const sql = text.replaceAll("@", hall);
      const rows = (await (await execute(sql)).toArray()).map(({ time, values }) => {
        const hour = time === undefined ? "" : `${(Number(time) - START_MS) / HOUR_MS}: `;
        return hour + values.map(String).join();
      });
      expect(rows, sql).toEqual(expected);
    }
    for (const sql of AMBIGUOUS)
      await expect(execute(sql.replace("@", hall)), sql).rejects.toMatchObject({ code: "SQL_SEMANTIC" });
  }
};

export const CORRECTED_MEANINGS: UpgradeCase = {
  name: "corrected-meanings",
  async before({ session }) {
    for (const sql of HALLS.flatMap(writesOf)) await session.execute(sql);
  },
  async whileMixed(context) {
    const { rpc } = context.first;
    const groups = await Promise.all(HALLS.map((hall) => groupOfDevice(rpc, `${hall}.a`)));
    expect(
      groups.filter(({ leader }) => leader !== rpc),
      "halls that a released node reads",
    ).not.toEqual([]);
    await check(context);
  },
  after: check,
};
