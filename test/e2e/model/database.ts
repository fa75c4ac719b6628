/* Translates between the model's points and the paths, times and results of the product. */
import { readdirSync } from "node:fs";
import type { LocalClusterState } from "@ringtide/cli";
import type { Session } from "@ringtide/client";
import type pg from "pg";
import { rowsOf } from "../../support/export/programs.ts";
import { InfluxClient, type Result } from "../influxql/support.ts";
import { AUTOGEN, DAYS, type Device, type Point } from "./model.ts";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const FIRST_DAY_MS = Math.floor(Date.now() / HOUR_MS) * HOUR_MS - DAYS.length * DAY_MS;

export const POLICIES = [AUTOGEN, "month", "year"];
const FIELDS = ["w", "state", "int32", "float32", "large"];

export const timeOf = (day: number): number => FIRST_DAY_MS + day * DAY_MS;

/** The TTL ends half a day before `firstDay`, so no point expires merely because the test takes time. */
export const ttlOf = (firstDay: number): string => (firstDay === 0 ? "INF" : `${24 * (DAYS.length - firstDay) + 12}h`);

export interface Cluster {
  readonly state: LocalClusterState;
  readonly session: Session;
}

function deviceOf(path: unknown): Device {
  const [, policy = AUTOGEN, measurement, host] = /^root\.\w+(?:\/(\w+))?\.(\w+)\.host:(\w+)/.exec(String(path)) ?? [];
  if (measurement === undefined || host === undefined) throw new Error(`unexpected path ${String(path)}`);
  return { policy, measurement, host };
}

function pointsOf(device: Device, field: string | undefined, timeMs: unknown, value: unknown): Point[] {
  if (value === null || value === undefined) return [];
  const day = (Number(timeMs) - FIRST_DAY_MS) / DAY_MS;
  return [{ ...device, field: String(field), day, value: (value as string | number | bigint).toString() }];
}

/** Returns the rows of a statement as objects. */
export async function recordsOf(session: Session, statement: string): Promise<Record<string, unknown>[]> {
  const result = await session.execute(statement);
  const rows = await result.toArray();
  return rows.map(({ values }) => Object.fromEntries(result.columns.map(({ name }, at) => [name, values[at]])));
}

/** A database with all its retention policies, in one cluster. */
export class Database {
  readonly name: string;
  readonly session: Session;
  readonly influx: InfluxClient;

  constructor({ state, session }: Cluster, name: string) {
    this.name = name;
    this.session = session;
    this.influx = new InfluxClient(state, name);
  }

  policyPath(policy: string): string {
    return policy === AUTOGEN ? `root.${this.name}` : `root.${this.name}/${policy}`;
  }

  devicePath({ policy, measurement, host }: Device): string {
    return `${this.policyPath(policy)}.${measurement}.host:${host}`;
  }

  async readSql(where = ""): Promise<Point[]> {
    const paths = POLICIES.map((policy) => this.policyPath(policy));
    const result = await this.session.execute(`SELECT ** FROM ${paths.join(", ")} ${where}`);
    return (await result.toArray()).flatMap(({ time, values }) =>
      result.columns.flatMap(({ name }, at) => pointsOf(deviceOf(name), name.split(".").at(-1), time, values[at])),
    );
  }

  /** With `isDefault`, the query does not name the policy. */
  async readInfluxql(policy: string, isDefault: boolean): Promise<Point[]> {
    const from = isDefault ? "/.*/" : `"${policy}"./.*/`;
    const { text, error } = await this.influx.ask(`SELECT * FROM ${from} GROUP BY *`);
    if (error !== undefined) throw new Error(`SELECT FROM ${from}: ${error}`);
    // JSON.parse would round large integers.
    const { series = [] }: Result = JSON.parse(text.replace(/(?<=[,[])\d{16,}(?=[,\]])/g, '"$&"')).results[0];
    return series.flatMap(({ name = "", tags, columns, values = [] }) => {
      const device = { policy, measurement: name, host: String(tags?.["host"]) };
      return values.flatMap(([time, ...row]) =>
        row.flatMap((cell, at) => pointsOf(device, columns[at + 1], time, cell)),
      );
    });
  }

  /** Without a policy, it reads the default one. */
  async readTable(client: pg.Client, policy: string | undefined, measurement: string): Promise<Point[]> {
    const schema = policy === undefined ? this.name : `${this.name}/${policy}`;
    const { rows } = await client.query(`SELECT * FROM "${schema}".${measurement}`);
    return rows.flatMap((row) =>
      FIELDS.flatMap((field) => pointsOf(deviceOf(row._device), field, row.time, row[field])),
    );
  }

  /** A series that has changed its type continues in a column such as `w_double`. */
  async readExport(lake: string): Promise<Point[]> {
    const points: Point[] = [];
    for (const folder of readdirSync(lake).filter((name) => name.startsWith(`root.${this.name}`)))
      for (const { device, time, ...values } of await rowsOf(lake, folder))
        for (const [column, value] of Object.entries(values))
          points.push(...pointsOf(deviceOf(device), column.split("_")[0], Number(time) / 1000, value));
    return points;
  }
}
