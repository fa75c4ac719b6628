import { deferred } from "@ringtide/common";
import { SimCluster } from "@ringtide/testkit";
import { SEED } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import type { Assignment } from "../src/continuous/assignment.ts";
import { Runner } from "../src/continuous/runner.ts";
import type { RunTimes } from "../src/continuous/schedule.ts";
import type { SessionServiceOptions } from "../src/options.ts";

const LIMIT_MS = 120_000;
const PASSWORD = "a long password";
const ALWAYS_DUE = { first: 0n } as RunTimes;
const STATEMENTS = {
  alert: (name: string) => `CREATE ALERT ${name} ON root.p.d WHEN last_value(t) > 90 OVER 1h`,
  "continuous query": (name: string) =>
    `CREATE CONTINUOUS QUERY ${name} BEGIN SELECT count(t) INTO root.p.${name}(n) FROM root.p.d GROUP BY (1h) END`,
};

it.each(["alert", "continuous query"] as const)(
  "gives a user who has no %s running the spare slot, and a free slot before a user who has one",
  async (kind) => {
    const cluster = new SimCluster({ seed: SEED, nodes: 1, changes: {}, flags: { default_replica_num: "1" } });
    await cluster.form();
    const execute = async (user: string, sql: string): Promise<void> => {
      const login = { user, password: user === "root" ? "root" : PASSWORD };
      const { session } = await cluster.runFor(cluster.connect(login), LIMIT_MS);
      await cluster.runFor(session.execute(sql), LIMIT_MS);
    };
    await execute("root", "INSERT INTO root.p.d(time, t) VALUES (now(), 1)");
    for (const user of ["ann", "bob", "cat"]) {
      await execute("root", `CREATE USER ${user} '${PASSWORD}'`);
      await execute("root", `GRANT USER ${user} PRIVILEGES ALL`);
    }
    const create = async (...names: readonly string[]): Promise<void> => {
      for (const name of names) await execute(name.slice(0, 3), STATEMENTS[kind](name));
      await cluster.run(3000);
    };
    // A second runner on the node gets jobs that last until the test ends them, because computing takes no virtual time.
    const { node, machine, config } = cluster.node(0);
    const options = { ...machine.process, cluster: node?.cluster, precision: config.timestampPrecision };
    const running = new Map<string, () => void>();
    const run = (assignment: Assignment): Promise<void> => {
      const { promise, resolve } = deferred<void>();
      running.set(assignment.query.order.name, resolve);
      assignment.notBeforeMs = Number.POSITIVE_INFINITY;
      return promise;
    };
    await create("ann0", "ann1", "ann2", "ann3");
    new Runner(options as unknown as SessionServiceOptions).register(kind, {
      isPaused: false,
      jobOf: (assignment) => ({ schedule: ALWAYS_DUE, run: () => run(assignment) }),
    });
    const end = async (...names: readonly string[]): Promise<readonly string[]> => {
      for (const name of names) {
        running.get(name)?.();
        running.delete(name);
      }
      await cluster.run(3000);
      return [...running.keys()];
    };
    expect(await end()).toEqual(["ann0", "ann1"]);
    await create("bob0", "bob1", "cat0");
    expect(await end()).toEqual(["ann0", "ann1", "bob0"]);
    expect(await end("ann0", "bob0")).toEqual(["ann1", "bob1", "cat0"]);
    expect(await end("bob1", "cat0")).toEqual(["ann1", "ann2"]);
  },
);
