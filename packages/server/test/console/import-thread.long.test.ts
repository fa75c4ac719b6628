import { mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { deferred } from "@ringtide/common";
import { Scheduler, SimClock } from "@ringtide/testkit";
import { expect, it, onTestFinished } from "vitest";
import type { ClusterResult, Job } from "../../src/console/import/messages.ts";
import { ImportThread } from "../../src/console/import/thread.ts";

const MIB = 1024 * 1024;
const MINUTE_MS = 60_000;

interface Started {
  readonly thread: ImportThread;
  readonly scheduler: Scheduler;
  readonly rejectsPath: string;
}

/** Starts a real thread on a simulated clock. `answer` responds to its calls to the cluster. */
function start(step: Job["step"], text: string, answer: () => Promise<ClusterResult>): Started {
  const directory = mkdtempSync(join(tmpdir(), "ringtide-test-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const job: Job = {
    step,
    name: "f.csv",
    storedAt: join(directory, "file"),
    rejectsPath: join(directory, "rejected"),
    scratch: { directory, maxBytes: 1000 },
    flags: [],
    defaults: { into: "root.a.d", zone: "UTC" },
    cluster: { precision: "ms", maxWriteBytes: MIB },
    places: new Map(),
  };
  writeFileSync(job.storedAt, text);
  const scheduler = new Scheduler();
  const clock = new SimClock(scheduler, scheduler.owner("test"));
  const thread = new ImportThread(job, { clock, heapLimitBytes: 256 * MIB, answer, onReport: () => {} });
  return { thread, scheduler, rejectsPath: `${job.rejectsPath}0` };
}

it("ends a preview after 30 minutes", async () => {
  const called = deferred<void>();
  const { thread, scheduler } = start("preview", "Time,v\n2021-01-01,1\n", () => {
    called.resolve();
    return deferred<ClusterResult>().promise;
  });
  await called.promise;
  await scheduler.run(31 * MINUTE_MS);
  expect(await thread.ended).toMatchObject({ code: "CSV_UNREADABLE", message: expect.stringContaining("30 minutes") });
});

it("stops an import whose rejected rows exceed the room on the disk", async () => {
  const rows = Array.from({ length: 20_000 }, (_, i) => `${Date.UTC(2021, 0, 1) + i},word\n`);
  const text = `Time,v(INT32)\n${rows.join("")}`;
  const { thread, rejectsPath } = start("import", text, () => Promise.resolve({}));
  expect(await thread.ended).toMatchObject({ code: "DISK_FULL", message: expect.stringContaining("rejected rows") });
  expect(statSync(rejectsPath).size).toBeLessThan(text.length);
});
