import { amount } from "@ringtide/testkit/testing";
import { describe, expect, it } from "vitest";
import { Script } from "../../support/scripts.ts";
import type { InfluxClient } from "../influxql/support.ts";
import {
  argumentsOf,
  copiedPoints,
  expectEqualAnswers,
  hasInflux,
  runImport,
  SCRIPT,
  startPair,
  throughProxy,
  WEEK_MS,
} from "./support.ts";

const POINTS = amount(200_000, 10_000_000);
const HOSTS = 10;
const BATCH_LINES = 5000;
/** A Monday, on which InfluxDB begins a shard. */
const START_MS = Date.parse("2024-01-01T00:00:00Z");

/** Writes four weeks of lines with ten fields. The field `w` is an integer in the first two. */
async function fill(influx: InfluxClient, rp: string, points: number): Promise<void> {
  const count = points / 10;
  const line = (i: number): string => {
    const w = i < count / 2 ? `${i % 977}i` : (i % 977) + 0.25;
    const floats = [1, 2, 3, 4, 5, 6].map((n) => `f${n}=${((i * n) % 1009) / 8}`).join();
    const time = START_MS + Math.floor((4 * WEEK_MS * i) / count);
    return `m,host=h${i % HOSTS} w=${w},n=${i}i,ok=${i % 3 === 0},s="s${i % 7}",${floats} ${time}`;
  };
  for (let first = 0; first < count; first += BATCH_LINES)
    await influx.write(
      Array.from({ length: Math.min(BATCH_LINES, count - first) }, (_, i) => line(first + i)),
      { rp },
    );
}

describe.skipIf(!hasInflux)("import-influxdb", () => {
  it(`moves ${POINTS} points with two policies and a change of type, although it is killed twice`, async () => {
    const pair = await startPair("plant");
    const { influx } = pair;
    await influx.series(
      "CREATE DATABASE plant WITH NAME raw; CREATE RETENTION POLICY long ON plant DURATION 5200w REPLICATION 1",
    );
    await fill(influx, "raw", 0.9 * POINTS);
    await fill(influx, "long", 0.1 * POINTS);
    // The heap is much smaller than the data.
    const env = { NODE_OPTIONS: `${process.env["NODE_OPTIONS"] ?? ""} --max-old-space-size=96` };
    for (let kill = 0; kill < 2; kill++) {
      let points = 0;
      const ringtide = await throughProxy(pair.ringtide, (path, body) => {
        if (path.startsWith("/write")) points += 10 * (body.split("\n").length - 1);
        if (points > 0.3 * POINTS) script.child.kill("SIGKILL");
        return false;
      });
      const script: Script = new Script(SCRIPT, argumentsOf({ influx, ringtide }), { env });
      const { err } = await script.finished();
      expect(script.child.signalCode, err).toBe("SIGKILL");
    }
    const report = await runImport(pair);
    expect(report.policies.map(({ targetPoints }) => targetPoints)).toEqual([0.9 * POINTS, 0.1 * POINTS]);
    expect(copiedPoints(report)).toBeLessThan(0.6 * POINTS);

    await influx.write(`m,host=late n=1i ${START_MS + 1}`);
    expect(copiedPoints(await runImport(pair))).toBeLessThan(30_000);
    const range = `time >= ${START_MS}ms AND time < ${START_MS + 4 * WEEK_MS}ms`;
    for (const from of ["m", "long.m"])
      await expectEqualAnswers(
        pair,
        `SELECT count(*), sum(*) FROM ${from} WHERE ${range} GROUP BY time(1d)`,
        `SELECT min(w), max(w), last(s), first(ok), sum(n) FROM ${from} GROUP BY host`,
        `SELECT * FROM ${from} WHERE host = 'h3' AND time >= ${START_MS + 2 * WEEK_MS}ms - 1d LIMIT 5000`,
      );
  });

  it("outlasts broken connections, overload, InfluxDB's limits and concurrent writes", async () => {
    const pair = await startPair("busy", { INFLUXDB_HTTP_MAX_ROW_LIMIT: "10" });
    await pair.influx.series("CREATE DATABASE busy");
    await fill(pair.influx, "autogen", 10_000);
    let reads = 0;
    let writes = 0;
    const arrivals: Promise<void>[] = [];
    const influx = await throughProxy(pair.influx, (_, body, response) => {
      if (!body.endsWith("GROUP+BY+*")) return false;
      arrivals.push(pair.influx.write(`m,host=live n=1i ${START_MS + ++reads}`));
      if (reads === 1) response.write('{"results":[', () => response.destroy());
      if (reads === 2) response.end('{"results":[{"error":"query-timeout limit exceeded"}]}');
      return reads <= 2;
    });
    const ringtide = await throughProxy(pair.ringtide, (path, _, response) => {
      if (!path.startsWith("/write")) return false;
      if (++writes === 1) response.writeHead(503).end();
      if (writes === 3) response.destroy();
      return writes === 1 || writes === 3;
    });
    await runImport({ influx, ringtide });
    await Promise.all(arrivals);
    await expectEqualAnswers(pair, "SELECT count(*), sum(*) FROM m WHERE host != 'live'");
  });
});
