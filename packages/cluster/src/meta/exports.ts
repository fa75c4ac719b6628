import { PathPattern, requireShortPath } from "@ringtide/common";
import type { ApplyOutcome } from "@ringtide/engine";
import {
  type DeletedExport,
  type EndedExport,
  EXPORT_MODES,
  type ExportDefinition,
  type ExportTask,
  exportScope,
} from "@ringtide/proto";
import * as v from "valibot";
import {
  COUNT,
  checkedBy,
  FLAG,
  fields,
  ifValid,
  ofKind,
  POSITIVE,
  type Schema,
  TIMESTAMP,
  textUpTo,
} from "../base/command-schema.ts";
import type { Feeds } from "./feeds.ts";
import type { MetaPart } from "./part.ts";

const MAX_TEXT_LENGTH = 2048;
const MAX_HISTORY = 1000;
const OUTCOMES: readonly EndedExport["outcome"][] = ["SUCCESS", "DELETED", "REFUSED"];

const TEXT = textUpTo(MAX_TEXT_LENGTH);
const DEFINITION: Schema<ExportDefinition> = fields({
  path: v.pipe(
    v.string(),
    checkedBy((path) => requireShortPath(path, "the path of the export task")),
    v.maxLength(MAX_TEXT_LENGTH),
    v.transform((path) => new PathPattern(path).text),
  ),
  mode: v.picklist(EXPORT_MODES),
  from: v.exactOptional(TIMESTAMP),
  destination: TEXT,
  user: TEXT,
  createdMs: COUNT,
  isArchive: FLAG,
  ignoresQuotes: FLAG,
});

/** The commands that change export tasks. All are idempotent. `id` identifies the task. */
export const EXPORT_COMMAND = v.variant("kind", [
  ofKind("createExport", { id: POSITIVE, order: DEFINITION }),
  ofKind("endExport", {
    id: POSITIVE,
    outcome: v.picklist(OUTCOMES),
    endedMs: COUNT,
    reason: ifValid(TEXT),
    isPaused: FLAG,
  }),
  ofKind("retryExport", { id: POSITIVE, retries: COUNT }),
  /** Replaces the task's feed `feed` with the new feed `by`. */
  ofKind("renewExport", { id: POSITIVE, feed: COUNT, by: POSITIVE }),
  /** Drops the feed of a deleted task, after which it can no longer resume exactly. */
  ofKind("forgetExport", { id: POSITIVE }),
]);
export type ExportCommand = v.InferOutput<typeof EXPORT_COMMAND>;

interface Lists {
  readonly tasks: readonly ExportTask[];
  readonly deleted: readonly DeletedExport[];
  /** Newest first. */
  readonly history: readonly EndedExport[];
}

interface StoredExports {
  /** The export tasks. Absent until the first one is created. */
  readonly exports?: Lists;
}

const NOTHING: Lists = { tasks: [], deleted: [], history: [] };
const UNCHANGED: ApplyOutcome = { ok: true, affected: 0 };

/** The export tasks. Each has a change feed, which is created and dropped in the same command that changes the task. */
export class Exports implements MetaPart<ExportCommand, StoredExports> {
  readonly #feeds: Feeds;
  #lists = NOTHING;

  constructor(feeds: Feeds) {
    this.#feeds = feeds;
  }

  get lists(): Lists {
    return this.#lists;
  }

  execute(command: ExportCommand): ApplyOutcome {
    const { tasks, deleted } = this.#lists;
    if (command.kind === "forgetExport") return this.#forget(deleted.find(({ id }) => id === command.id));
    const task = tasks.find(({ id }) => id === command.id);
    if (command.kind === "createExport") return task === undefined ? this.#create(command) : UNCHANGED;
    if (task === undefined) return command.kind === "endExport" ? this.#endPaused(command) : UNCHANGED;
    switch (command.kind) {
      case "endExport":
        return this.#end(task, command);
      case "retryExport":
        return command.retries > task.retries ? this.#replace({ ...task, retries: command.retries }) : UNCHANGED;
      case "renewExport":
        if (task.feed !== command.feed) return UNCHANGED;
        this.#dropFeed(task.feed);
        this.#createFeed(command.by, task);
        return this.#replace({ ...task, feed: command.by, start: "compared" });
    }
  }

  #create({ id, order }: Extract<ExportCommand, { kind: "createExport" }>): ApplyOutcome {
    const isSame = ({ path, destination }: ExportDefinition) =>
      exportScope(path) === exportScope(order.path) && destination === order.destination;
    if (this.#lists.tasks.some(isSame))
      return {
        ok: false,
        code: "EXPORT_REFUSED",
        message: `a task already exports ${order.path} to ${order.destination}: delete it first`,
      };
    const before = this.#lists.deleted.find(isSame);
    if (before?.isArchive && !order.isArchive)
      return {
        ok: false,
        code: "EXPORT_REFUSED",
        message: `${order.destination} is an archive of ${order.path}: add --archive, or use another destination`,
      };
    const goesOn = before?.mode === order.mode && before.from === order.from;
    if (!goesOn) {
      this.#forget(before);
      let created = this.#createFeed(id, order);
      if (!created.ok && this.#lists.deleted.length > 0) {
        // Free a feed here, because no user command can drop the feed of a deleted task.
        this.#forget(this.#lists.deleted.find(({ isPaused }) => !isPaused));
        created = this.#createFeed(id, order);
      }
      if (!created.ok) return created;
    }
    const { tasks, deleted, history } = this.#lists;
    const hasTables = history.some((ended) => ended.outcome !== "REFUSED" && isSame(ended));
    const start = goesOn ? "exact" : hasTables ? "compared" : "new";
    // A resumed task exports only changes, so it must match the same series as before.
    const { ignoresQuotes: _, ...earlier } = order;
    const kept = goesOn && before.ignoresQuotes !== true ? earlier : order;
    const task = { ...kept, id, feed: goesOn ? before.feed : id, start, retries: 0 } as const;
    return this.#change({ tasks: [...tasks, task], deleted: deleted.filter((one) => one !== before) });
  }

  #end(
    task: ExportTask,
    { outcome, endedMs, reason, isPaused }: Extract<ExportCommand, { kind: "endExport" }>,
  ): ApplyOutcome {
    const { tasks, deleted, history } = this.#lists;
    const { id: _id, feed, start, retries: _retries, ...order } = task;
    const mayGoOn = outcome === "DELETED" || (outcome === "REFUSED" && start === "exact");
    if (!mayGoOn) this.#dropFeed(feed);
    const ended = { ...order, outcome, endedMs, ...(reason !== undefined && { reason }) };
    return this.#change({
      tasks: tasks.filter((one) => one !== task),
      deleted: mayGoOn ? [...deleted, { ...task, endedMs, ...(isPaused && { isPaused }) }] : deleted,
      history: [ended, ...history.slice(0, MAX_HISTORY - 1)],
    });
  }

  /** Turns a paused archive into an ordinary deleted task. */
  #endPaused({ id, outcome, endedMs, isPaused }: Extract<ExportCommand, { kind: "endExport" }>): ApplyOutcome {
    const { deleted } = this.#lists;
    const paused = deleted.find((task) => task.id === id && task.isPaused);
    if (paused === undefined || isPaused || outcome !== "DELETED") return UNCHANGED;
    const { isPaused: _isPaused, ...task } = paused;
    return this.#change({ deleted: [...deleted.filter((one) => one !== paused), { ...task, endedMs }] });
  }

  #forget(task: DeletedExport | undefined): ApplyOutcome {
    if (task === undefined) return UNCHANGED;
    this.#dropFeed(task.feed);
    return this.#change({ deleted: this.#lists.deleted.filter((one) => one !== task) });
  }

  #createFeed(id: number, { destination, createdMs }: ExportDefinition): ApplyOutcome {
    const settings = { kind: "table", address: destination, since: new Date(createdMs).toJSON() } as const;
    return this.#feeds.execute({ kind: "createFeed", id, name: feedName(id), settings });
  }

  #dropFeed(id: number): void {
    this.#feeds.execute({ kind: "dropFeed", name: feedName(id) });
  }

  #replace(task: ExportTask): ApplyOutcome {
    return this.#change({ tasks: this.#lists.tasks.map((one) => (one.id === task.id ? task : one)) });
  }

  #change(lists: Partial<Lists>): ApplyOutcome {
    this.#lists = { ...this.#lists, ...lists };
    return { ok: true, affected: 1 };
  }

  store(): StoredExports {
    return this.#lists === NOTHING ? {} : { exports: this.#lists };
  }

  restore({ exports = NOTHING }: StoredExports): void {
    this.#lists = exports;
  }
}

function feedName(id: number): string {
  return `export-${id}`;
}
