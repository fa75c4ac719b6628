import { assert } from "@ringtide/common";
import { backingUp } from "../../../../test/support/backing-up.ts";
import { EPOCH_MS, type SimClusterOptions } from "../../src/index.ts";

export const create = (name: string, select: string, resample = "") =>
  `CREATE CQ ${name} ${resample} BEGIN ${select} END`;
export const summing = (name: string, from: string, windows: string, resample = "") =>
  create(name, `SELECT sum(v) INTO root.${name}.d(v) FROM root.${from}.* GROUP BY (${windows})`, resample);

/** Starts a simulated cluster for tests of continuous queries. */
export async function running(options: Partial<SimClusterOptions> = { nodes: 1 }, zone = "UTC") {
  const at = await backingUp(options);
  const { cluster, during } = at;
  await cluster.run(2000);
  const { session } = await during(cluster.connect({ zone }));
  const execute = (sql: string) => during(session.execute(sql));
  return {
    ...at,
    notes: async (sql: string) => (await execute(sql)).notes.join("\n"),
    nowMs: () => Math.floor(EPOCH_MS + cluster.world.nowMs),
    /** Writes `count` rows with the value 1 to a device. */
    fill: async (device: string, fromMs: number, count: number, stepMs = 1000) => {
      const rows = Array.from({ length: count }, (_, i) => `(${fromMs + i * stepMs}, 1)`);
      while (rows.length > 0) await at.sql(`INSERT INTO ${device}(time, v) VALUES ${rows.splice(0, 1000).join()}`);
    },
    values: async (name: string) =>
      (await at.rows(`SELECT v FROM root.${name}.d*`)).map((row) => Number(row.split(" ")[1])),
    runUntil: (timeMs: number) => cluster.run(Math.max(0, timeMs - EPOCH_MS - cluster.world.nowMs)),
    /** Takes a statement with the full names that InfluxQL stores. */
    createInfluxql: async (database: string, name: string, rest: string) => {
      const sessions = cluster.node(0).node?.sessions;
      assert(sessions !== undefined, "the first node runs");
      const login = { user: "root", password: "root", from: "127.0.0.1:1", endpoint: "http" } as const;
      const principal = await during(sessions.logIn(login));
      const order = {
        name: `${database}.${name}`,
        database,
        sql: `CREATE CONTINUOUS QUERY ${name} ON ${database} ${rest}`,
      };
      await during(sessions.continuous.createTranslated({ principal }, order));
    },
    show: async () => {
      const result = await execute("SHOW CONTINUOUS QUERIES");
      const rows = await during(result.toArray());
      return rows.map(({ values }) => Object.fromEntries(result.columns.map(({ name }, i) => [name, values[i]])));
    },
    doctor: async () =>
      (await at.problems()).flatMap(({ problem, text }) => (/^continuous/.test(problem) ? `${problem}: ${text}` : [])),
    switchOff: async (forMs: number) => {
      for (const node of cluster.nodes) node.kill();
      await cluster.run(forMs);
      await cluster.form();
      await at.confirmTime();
      await cluster.run(4000);
    },
  };
}
