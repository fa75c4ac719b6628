import { encodedColumns } from "./encoded.ts";
import type { Step } from "./odd.ts";

/*
 * Data that releases store since 0.4.0: small devices that share packs, tags in paths, the encodings of encoder
 * version 3, nested templates and EXPIRE_SERIES.
 */

const HOSTS = 24;
const ENCODED_ROWS = 500;

const hostPath = (host: number): string => `root.fleet.cpu.host:web${host}.region:${host % 2 === 0 ? "eu" : "us"}`;

function hostRows(host: number, times: readonly number[]): Step {
  return {
    device: hostPath(host),
    times,
    columns: [
      { name: "idle", type: "DOUBLE", values: times.map((time) => host + time / 4) },
      { name: "tasks", type: "INT32", values: times.map((time) => ((host + time) % 5 === 0 ? null : host * time)) },
    ],
  };
}

function fleetRows(times: readonly number[]): Step[] {
  return Array.from({ length: HOSTS }, (_, host) => hostRows(host, times));
}

export const FLEET_MERGED: readonly Step[] = [
  "CREATE DATABASE root.fleet WITH EXPIRE_SERIES=true",
  ...fleetRows([10, 11, 12, 13]),
  {
    device: "root.encoded.d",
    times: Array.from({ length: ENCODED_ROWS }, (_, row) => row),
    columns: encodedColumns(ENCODED_ROWS),
  },
  "CREATE SCHEMA TEMPLATE car (speed FLOAT, engine.oil INT32, GPS ALIGNED (lat DOUBLE, lon DOUBLE))",
  "SET SCHEMA TEMPLATE car TO root.cars",
  "INSERT INTO root.cars.c1.GPS(time, lat) VALUES (1, 48.1)",
];

/** Late rows, an overwritten point and deletions, all of which affect members of an existing pack. */
export const FLEET_FILES: readonly Step[] = [
  ...fleetRows([5, 20]),
  `INSERT INTO ${hostPath(1)}(time, idle) VALUES (11, -1.5)`,
  `DELETE FROM ${hostPath(2)}.* WHERE time >= 11 AND time <= 12`,
  `DELETE TIMESERIES ${hostPath(3)}.tasks`,
];

export const FLEET_TAIL: readonly Step[] = [
  hostRows(0, [30]),
  // A single row that creates its series has its own kind of log entry.
  hostRows(HOSTS, [31]),
  `DELETE FROM ${hostPath(4)}.idle WHERE time <= 10`,
  "INSERT INTO root.cars.c2.engine(time, oil) VALUES (2, 7)",
];

/** Their results are recorded together with those of `readOdd`. */
export const FLEET_QUERIES: readonly string[] = [
  "SHOW DATABASES SETTINGS",
  "SHOW NODES IN SCHEMA TEMPLATE car",
  "SHOW TAG KEYS root.fleet.cpu",
  "SHOW TAG VALUES root.fleet.cpu WITH KEY = host WHERE TAGS(region) = 'eu'",
  "SELECT LAST * FROM root.fleet.cpu WHERE TAGS(region) = 'eu'",
  "SELECT count(tasks), sum(idle) FROM root.fleet.cpu.** ALIGN BY DEVICE",
  "SELECT count(tasks), sum(idle), median(idle) FROM root.fleet.cpu.** ALIGN BY TAGS(region)",
];
