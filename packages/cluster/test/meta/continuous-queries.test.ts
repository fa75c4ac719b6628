import { MAX_CONTINUOUS_QUERIES } from "@ringtide/common";
import * as v from "valibot";
import { describe, expect, it } from "vitest";
import { Access } from "../../src/meta/access.ts";
import { CONTINUOUS_COMMAND } from "../../src/meta/continuous-command.ts";
import { ContinuousQueries, withEarlierProgress } from "../../src/meta/continuous-queries.ts";
import { dueAssignments } from "../../src/tasks/assign-queries-task.ts";

function part() {
  const access = new Access();
  const queries = new ContinuousQueries(access);
  const create = (name: string, user = "root", salt = "") => {
    const order = { name, sql: "…", dialect: "ringtide", zone: "UTC", user, created: "1" };
    return queries.execute({ kind: "createContinuousQuery", order, salt });
  };
  const note = (attempt: number, serial: number, next: string, place = 0) =>
    queries.execute({
      kind: "noteContinuousProgress",
      notes: [{ place, attempt, serial, progress: { next, skipped: 0 } }],
    });
  const assign = (before: number, node: number) =>
    queries.execute({ kind: "assignContinuousQueries", assignments: [{ place: 0, before, node }] });
  return { access, queries, create, note, assign };
}

describe("continuous queries in the meta state", () => {
  it("are absent until one is created", () => {
    const { queries, create } = part();
    queries.execute({ kind: "dropContinuousQuery", name: "a" });
    expect(queries.store()).toEqual({});
    create("a");
    const copy = new ContinuousQueries(new Access());
    copy.restore(JSON.parse(JSON.stringify(queries.store())));
    expect(copy.list).toEqual(queries.list);
  });

  it("are bounded, and a reused place continues with higher attempt numbers", () => {
    const { queries, create } = part();
    for (let i = 0; i < MAX_CONTINUOUS_QUERIES; i++) create(`q${i}`);
    expect(create("q1")).toMatchObject({ code: "CONTINUOUS_QUERY_EXISTS" });
    expect(create("more")).toMatchObject({ code: "CONTINUOUS_QUERY_LIMIT" });
    queries.execute({ kind: "dropContinuousQuery", name: "q7" });
    create("more");
    expect(queries.list.at(-1)).toMatchObject({ place: 7, attempt: MAX_CONTINUOUS_QUERIES + 1 });
  });

  it("ignore late commands: from a replaced node, from a former leader, or superseded", () => {
    const { queries, create, note, assign } = part();
    create("a");
    assign(1, 1);
    note(2, 2, "20");
    note(2, 1, "10");
    assign(2, 3);
    note(2, 3, "30");
    assign(2, 2);
    expect(queries.list).toMatchObject([{ node: 3, attempt: 3, progress: { next: "20" } }]);
  });

  it("are not created for a later user of the creator's name", () => {
    const { access, create } = part();
    access.execute({ kind: "createUser", user: "ann", credential: "second" });
    expect(create("a", "ann", "first")).toMatchObject({ code: "UNAUTHENTICATED" });
    expect(create("a", "ann", "second")).toMatchObject({ ok: true });
  });

  it("are backed up with their progress from before the data groups were captured", () => {
    const { queries, create, note } = part();
    expect(withEarlierProgress('{"format": 1}', "{}")).toBe('{"format": 1}');
    create("a");
    note(1, 1, "10");
    const before = JSON.stringify(queries.store());
    create("b");
    note(1, 2, "20");
    note(2, 1, "20", 1);
    queries.restore(JSON.parse(withEarlierProgress(JSON.stringify(queries.store()), before)));
    expect(queries.list.map(({ progress }) => progress.next)).toEqual(["10", undefined]);
  });

  it("are rewritten once, and keep their owner, attempt and progress, also in a backup", () => {
    const { queries, create, note } = part();
    create("a");
    note(1, 1, "10");
    const [original] = queries.list;
    const before = JSON.stringify(queries.store());
    const rewrite = (sql: string, created = "1") =>
      queries.execute({ kind: "rewriteQuery", place: 0, created, sql, sqlVersion: 7, changes: [] });
    expect([rewrite("of another query", "2"), rewrite("first"), rewrite("second")]).toMatchObject(
      [0, 1, 0].map((affected) => ({ affected })),
    );
    queries.restore(JSON.parse(withEarlierProgress(JSON.stringify(queries.store()), before)));
    expect(queries.list).toEqual([{ ...original, order: { ...original?.order, sql: "first", sqlVersion: 7 } }]);
  });

  it.each([
    { kind: "createContinuousQuery", order: { name: "a" }, salt: "" },
    { kind: "assignContinuousQueries", assignments: [{ place: -1, before: 0, node: 1 }] },
    { kind: "noteContinuousProgress", notes: [null] },
    { kind: "renewContinuousQueries", node: "1" },
  ])("reject the command %j", (fields) => {
    expect(v.is(CONTINUOUS_COMMAND, fields)).toBe(false);
  });
});

it.each([
  ["new ones go to the nodes with the fewest", [1, 0, 0], [1, 2, 3], [], [1, 2, 3]],
  ["those of an offline node are redistributed", [1, 2, 3, 3], [1, 2], [], [1, 2, 1, 2]],
  ["a node that has just returned gets none", [1, 1, 1, 1], [1, 2], [1], [1, 1, 1, 1]],
  ["a stable node gets its share", [1, 1, 1, 1, 1], [1, 2], [1, 2], [1, 1, 1, 2, 2]],
])("assigns continuous queries: %s", (_, before, there, steady, after) => {
  const due = dueAssignments(
    before.map((node, place) => ({ node, place, attempt: 1 })),
    there,
    steady,
  );
  expect(before.map((node, at) => due.find(({ place }) => place === at)?.node ?? node)).toEqual(after);
});
