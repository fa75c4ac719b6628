import { nullLogger } from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import * as v from "valibot";
import { expect, it } from "vitest";
import { EXPORT_COMMAND, type ExportCommand, Exports } from "../../src/meta/exports.ts";
import { Feeds } from "../../src/meta/feeds.ts";
import { ForgetExportsTask } from "../../src/tasks/forget-exports-task.ts";

const order = {
  path: "root.a",
  mode: "FULL_AND_CONTINUOUS",
  destination: "s3://b",
  user: "ann",
  createdMs: 1,
} as const;
const ports = { clock: systemClock, logger: nullLogger, metrics: createMetrics() };
const WEEK_MS = 7 * 24 * 3_600_000;

function deletedTask() {
  const feeds = new Feeds();
  const exports = new Exports(feeds);
  exports.execute({ kind: "createExport", id: 1, order });
  exports.execute({ kind: "endExport", id: 1, outcome: "DELETED", endedMs: 10 });
  return { feeds, exports };
}

it.each([
  [{ agreedMs: WEEK_MS + 9, isSure: true }, "exact", 1],
  [{ agreedMs: WEEK_MS + 10, isSure: false }, "exact", 1],
  [{ agreedMs: WEEK_MS + 10, isSure: true }, "compared", 2],
])("keeps the feed of a deleted task for a week on which the clocks agree: %o", (time, start, feed) => {
  const { feeds, exports } = deletedTask();
  const writeMeta = async (_: unknown, command: unknown) => {
    exports.execute(command as ExportCommand);
    return { index: 1, affected: 1 };
  };
  const state = { exports: exports.lists };
  new ForgetExportsTask({ state, coordinator: { writeMeta }, time, ...ports }).tick();
  exports.execute({ kind: "createExport", id: 2, order });
  expect(exports.lists).toMatchObject({ tasks: [{ id: 2, start, feed }], deleted: [] });
  expect(feeds.list.map(({ id }) => id)).toEqual([feed]);
});

it("keeps the rule for quoted names when a task resumes, because its tables lack the history of other series", () => {
  const { exports } = deletedTask();
  for (const [at, destination] of [order.destination, "s3://new"].entries()) {
    const fields = { kind: "createExport", id: 2 + at, order: { ...order, destination, ignoresQuotes: true } };
    exports.execute(v.parse(EXPORT_COMMAND, fields));
  }
  expect(exports.lists.tasks.map(({ ignoresQuotes }) => ignoresQuotes)).toEqual([undefined, true]);
});

it("applies each command once, keeps the last 1,000 tasks, and survives a checkpoint", () => {
  const { feeds, exports } = deletedTask();
  for (let id = 2; id < 1100; id++)
    for (const command of [
      { kind: "createExport", id, order: { ...order, mode: "FULL" } },
      { kind: "retryExport", id, retries: 1 },
      { kind: "renewExport", id, feed: id, by: 5000 + id },
      { kind: "endExport", id, outcome: "SUCCESS", endedMs: id },
    ] as const) {
      expect(v.parse(EXPORT_COMMAND, JSON.parse(JSON.stringify(command)))).toEqual(command);
      expect([exports.execute(command), exports.execute(command)]).toMatchObject([{ affected: 1 }, { affected: 0 }]);
    }
  expect([feeds.list, exports.lists.history.length, exports.lists.history[0]?.endedMs]).toEqual([[], 1000, 1099]);
  const restored = new Exports(feeds);
  expect(restored.store()).toEqual({});
  restored.restore(JSON.parse(JSON.stringify(exports.store())));
  expect(restored.lists).toEqual(exports.lists);
});

it("drops the feed of the oldest deleted task when a new task would exceed the feed limit", () => {
  const { feeds, exports } = deletedTask();
  const create = (id: number) =>
    exports.execute({ kind: "createExport", id, order: { ...order, destination: `s3://${id}` } });
  create(2);
  exports.execute({ kind: "endExport", id: 2, outcome: "DELETED", endedMs: 20 });
  for (let id = 3; id <= 65; id++) expect(create(id).ok).toBe(true);
  expect([feeds.list.length, exports.lists.deleted]).toMatchObject([64, [{ id: 2 }]]);
  expect([create(66), create(67)]).toMatchObject([{ ok: true }, { ok: false, code: "UNSUPPORTED" }]);
});

it("keeps the feed of a paused archive beyond a week and at the feed limit", () => {
  const exports = new Exports(new Feeds());
  exports.execute({ kind: "createExport", id: 1, order: { ...order, isArchive: true } });
  const pause = { kind: "endExport", id: 1, outcome: "DELETED", endedMs: 10, isPaused: true } as const;
  expect([exports.execute(pause), exports.execute(pause)]).toMatchObject([{ affected: 1 }, { affected: 0 }]);
  const writeMeta = async (_: unknown, command: unknown) => {
    exports.execute(command as ExportCommand);
    return { index: 1, affected: 1 };
  };
  const state = { exports: exports.lists };
  const time = { agreedMs: 9 * WEEK_MS, isSure: true };
  new ForgetExportsTask({ state, coordinator: { writeMeta }, time, ...ports }).tick();
  for (let id = 2; id <= 65; id++)
    expect(exports.execute({ kind: "createExport", id, order: { ...order, destination: `s3://${id}` } }).ok).toBe(
      id < 65,
    );
  expect(exports.lists.deleted).toMatchObject([{ id: 1, isPaused: true }]);
});
