import { tabletFromArrays } from "@ringtide/client";
import { type Column, type ColumnBatch, isPresent, timeAt, valueAt } from "@ringtide/tsfile";
import { PATIENCE_MS, type WatchedCluster } from "../watched-cluster.ts";
import { FIELDS, type Fleet, hostName, hostOf } from "./data.ts";
import { Digest, NO_HOST } from "./digest.ts";
import { HIGH, type Question } from "./queries.ts";
import type { System } from "./system.ts";

const PARENT = "root.cpu";

/** The devices are below `parent`, and their names are `prefix` followed by the name of the host. */
export function sqlOf(question: Question, parent = PARENT, prefix = ""): string {
  const { kind, fields, hosts, fromMs, toMs, windowMs, limit } = question;
  const from = `FROM ${hosts?.map((host) => `${parent}.${prefix}${hostName(host)}`).join(", ") ?? `${parent}.*`}`;
  const select = (call: string) => `SELECT ${fields.map((field) => `${call}(${field})`).join(", ")} ${from}`;
  const windows = `GROUP BY ([${fromMs}, ${toMs}), ${windowMs}ms)`;
  switch (kind) {
    case "max": {
      const order = limit === undefined ? "" : ` ORDER BY TIME DESC LIMIT ${limit}`;
      return `${select("max_value")} ${windows}${hosts?.length === 1 ? "" : ", LEVEL = 1"}${order}`;
    }
    case "avg":
      return `${select("avg")} ${windows} ALIGN BY DEVICE`;
    case "high": {
      const where = `WHERE ${fields[0]} > ${HIGH} AND time >= ${fromMs} AND time < ${toMs}`;
      return `SELECT ${fields.join(", ")} ${from} ${where} ALIGN BY DEVICE`;
    }
    case "last":
      return `SELECT LAST * ${from}`;
  }
}

function addRow(digest: Digest, { kind }: Question, { times, columns }: ColumnBatch, row: number): void {
  if (times === undefined) throw new Error("the result has no times");
  const timeMs = Number(timeAt(times, row));
  const cell = (column: number) => valueAt(columns[column] as Column, row);
  if (kind === "last") {
    const [, , host = "", field = ""] = String(cell(0)).split(".");
    digest.add(hostOf(host), timeMs, FIELDS.indexOf(field), Number(cell(1)));
    return;
  }
  const first = kind === "max" ? 0 : 1;
  const host = kind === "max" ? NO_HOST : hostOf(String(cell(0)));
  for (let column = first; column < columns.length; column++)
    if (isPresent(columns[column] as Column, row)) digest.add(host, timeMs, column - first, Number(cell(column)));
}

/** Ringtide, through the client library. */
export function ownSystem(cluster: WatchedCluster, fleet: Fleet): System {
  const { session, pids } = cluster;
  const rowOf = (timeMs: number, host: number) =>
    tabletFromArrays({
      device: `${PARENT}.${hostName(host)}`,
      times: [timeMs],
      columns: FIELDS.map((name, field) => ({ name, type: "DOUBLE", values: [fleet.valueAt(timeMs, host, field)] })),
    });
  return {
    title: "Ringtide",
    pids,
    write: ({ timeMs, hosts }) => session.insert(hosts.map((host) => rowOf(timeMs, host))),
    untilInFiles: () => cluster.untilInFiles(),
    knows: () => true,
    async ask(question) {
      const result = await session.execute(sqlOf(question), { timeoutMs: PATIENCE_MS });
      const batches: ColumnBatch[] = [];
      for await (const batch of result.batches()) batches.push(batch);
      return () => {
        const digest = new Digest();
        for (const batch of batches) for (let row = 0; row < batch.rows; row++) addRow(digest, question, batch, row);
        return digest;
      };
    },
  };
}
