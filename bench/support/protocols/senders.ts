import { rawTabletFromArrays, type Session, tabletFromArrays } from "@ringtide/client";
import { FIELDS } from "../fleet/data.ts";
import type { HttpClient } from "../peers/http.ts";
import { type Batch, DATABASE, type Row } from "./batches.ts";
import type { Publisher } from "./publisher.ts";

/** One way to write a batch. */
export interface Sender {
  readonly name: string;
  /** True if a request can name only one device. */
  readonly isForOneDevice?: boolean;
  send(batch: Batch): Promise<unknown>;
}

export const WRITE_PATH = `/write?db=${DATABASE}&precision=ms`;
const TYPES = FIELDS.map(() => "DOUBLE");

const deviceOf = ({ host }: Row): string => `root.${DATABASE}.cpu.hostname:${host}`;
const lineOf = ({ host, sample, timeMs }: Row): string => `cpu,hostname=${host} ${sample.fields} ${timeMs}\n`;
const timesOf = (rows: readonly Row[]): number[] => rows.map(({ timeMs }) => timeMs);
const columnOf = (rows: readonly Row[], field: number): number[] =>
  rows.map(({ sample }) => sample.values[field] as number);

export const bodyOf = (batch: Batch): Buffer => Buffer.from(batch.flat().map(lineOf).join(""));

function arraysOf(rows: Batch[number]): Parameters<typeof tabletFromArrays>[0] {
  const columns = FIELDS.map((name, field) => ({ name, type: "DOUBLE" as const, values: columnOf(rows, field) }));
  return { device: deviceOf(rows[0]), times: timesOf(rows), columns };
}

function tabletOf(rows: Batch[number]): object {
  const values = FIELDS.map((_, field) => columnOf(rows, field));
  return { device: deviceOf(rows[0]), timestamps: timesOf(rows), measurements: FIELDS, data_types: TYPES, values };
}

function recordsOf(rows: readonly Row[]): object {
  return {
    devices: rows.map(deviceOf),
    timestamps: timesOf(rows),
    measurements_list: rows.map(() => FIELDS),
    data_types_list: rows.map(() => TYPES),
    values_list: rows.map(({ sample }) => sample.values),
  };
}

function statementOf(rows: Batch[number]): string {
  const tuples = rows.map(({ timeMs, sample }) => `(${timeMs},${sample.list})`);
  return `INSERT INTO ${deviceOf(rows[0])}(time,${FIELDS}) VALUES ${tuples}`;
}

/** The first sender is the baseline. */
export function sendersOf(session: Session, http: HttpClient, mqtt: Publisher): [Sender, ...Sender[]] {
  const rest = async (route: string, request: object) => {
    const body = Buffer.from(JSON.stringify({ ...request, is_aligned: false }));
    const response = await http.call("POST", `/rest/v2/${route}`, body);
    if (JSON.parse(response).code !== 200) throw new Error(`${route}: ${response}`);
  };
  const publish = (batch: Batch, payloadOf: (row: Row) => string) =>
    mqtt.publish(batch.flat().map((row) => ({ topic: `cpu/${row.host}`, payload: payloadOf(row) })));
  const only = (batch: Batch) => batch[0] as Batch[number];
  return [
    { name: "library", send: (batch) => session.insert(batch.map((rows) => tabletFromArrays(arraysOf(rows)))) },
    { name: "raw-tablets", send: (batch) => session.insert(batch.map((rows) => rawTabletFromArrays(arraysOf(rows)))) },
    { name: "line-protocol", send: (batch) => http.call("POST", WRITE_PATH, bodyOf(batch)) },
    { name: "mqtt-json", send: (batch) => publish(batch, (row) => `{"time":${row.timeMs},${row.sample.members}}`) },
    { name: "mqtt-line", send: (batch) => publish(batch, lineOf) },
    { name: "rest-records", send: (batch) => rest("insertRecords", recordsOf(batch.flat())) },
    { name: "rest-tablet", isForOneDevice: true, send: (batch) => rest("insertTablet", tabletOf(only(batch))) },
    {
      name: "sql",
      isForOneDevice: true,
      send: (batch) => http.call("POST", "/sql", Buffer.from(statementOf(only(batch)))),
    },
  ];
}
