import { RingtideError, yieldTurn } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import { LogBook, SimMetrics } from "@ringtide/testkit";
import { expect, it } from "vitest";
import { PeriodicTask, type TaskOptions } from "../../src/base/periodic-task.ts";

const RUN_MS = 3;

/** A task that is ticked every millisecond. Each run takes RUN_MS, and the first runs fail with `errors`. */
function setUp(options: Partial<TaskOptions>, errors: readonly Error[] = []) {
  let nowMs = 0;
  let current = Promise.withResolvers<void>();
  const starts: number[] = [];
  const log = new LogBook(() => nowMs);
  const metrics = new SimMetrics();
  const clock = { ...systemClock, monotonicMs: () => nowMs, wallMs: () => 5000 + nowMs };
  const run = async (): Promise<void> => {
    const error = errors[starts.length];
    starts.push(nowMs);
    current = Promise.withResolvers();
    await current.promise;
    if (error !== undefined) throw error;
  };
  const ports = { clock, logger: log.logger("node"), metrics };
  const task = new PeriodicTask(ports, { name: "example", failureMessage: "example failed", run, ...options });
  const startsBefore = async (endMs: number): Promise<readonly number[]> => {
    for (; nowMs < endMs; nowMs++) {
      if (starts.at(-1) === nowMs - RUN_MS) current.resolve();
      await yieldTurn(systemClock);
      task.tick();
    }
    return starts;
  };
  return { task, log, metrics, startsBefore };
}

it.each<[string, Partial<TaskOptions>, number[]]>([
  ["an interval counts from the start of a run", { intervalMs: 5 }, [0, 5, 10]],
  ["a pause counts from the end of a run, even a failed one", { pauseMs: 4 }, [0, 7, 14]],
  ["runs never overlap", { intervalMs: 1 }, [0, 3, 6, 9, 12]],
  ["the first run can be delayed", { firstDelayMs: 2, intervalMs: 10 }, [2, 12]],
  ["the retry delay applies only after a failure", { intervalMs: 10, retryMs: 1 }, [0, 4, 14]],
  ["a due task runs as soon as it is wanted", { intervalMs: 5, isWanted: (idleMs) => idleMs >= 4 }, [4, 11]],
])("%s", async (_, options, expected) => {
  expect(await setUp(options, [new Error("first run")]).startsBefore(15)).toEqual(expected);
});

it("a request during a run causes another run, and only reschedule postpones one", async () => {
  const { task, startsBefore } = setUp({ intervalMs: 10 });
  await startsBefore(1);
  task.runSoon();
  task.runSoon(50);
  expect(await startsBefore(5)).toEqual([0, 3]);
  task.reschedule(20);
  expect(await startsBefore(30)).toEqual([0, 3, 25]);
});

it("logs and counts a failure, and records the time of a success", async () => {
  const errors = [new RingtideError("DISK_FULL", "no space")];
  const { log, metrics, startsBefore } = setUp({ logFields: () => ({ group: "g" }) }, errors);
  expect(await metrics.render()).toContain('ringtide_task_failures_total{task="example"} 0');
  await startsBefore(5);
  expect(await metrics.render()).toContain('ringtide_task_failures_total{task="example"} 1');
  expect(await metrics.render()).not.toContain("timestamp_seconds{");
  await startsBefore(7);
  expect(await metrics.render()).toContain('ringtide_task_last_success_timestamp_seconds{task="example"} 5.006');
  expect(log.lines).toMatchObject([
    { level: "warn", message: "example failed", fields: { code: "DISK_FULL", group: "g", reason: "no space" } },
  ]);
});

it("logs a programming error as an error, with its stack", async () => {
  const error = new TypeError("not a function");
  const { log, startsBefore } = setUp({}, [error]);
  await startsBefore(5);
  expect(log.lines).toMatchObject([{ level: "error", fields: { code: "INTERNAL", task: "example", error } }]);
});

it("closing aborts the run, waits for it without a warning, and prevents further runs", async () => {
  const { task, log, metrics, startsBefore } = setUp({}, [new RingtideError("SHUTTING_DOWN", "stopping")]);
  await startsBefore(1);
  const isRunningAfterClose = task.close().then(() => task.isRunning);
  expect(task.signal.aborted).toBe(true);
  expect(await startsBefore(10)).toEqual([0]);
  expect(await isRunningAfterClose).toBe(false);
  expect(log.lines).toEqual([]);
  expect(await metrics.render()).toContain('ringtide_task_failures_total{task="example"} 0');
});
