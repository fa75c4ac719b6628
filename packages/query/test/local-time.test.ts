import { Deadline, type Precision, TICKS_PER_MS } from "@ringtide/common";
import { parse, type SelectStatement } from "@ringtide/sql";
import { DataType } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { executeQuery } from "../src/index.ts";
import { collect, TestCluster } from "./support/test-cluster.ts";

const STEP_MS = 900_000;
const STEPS = 4 * 72;
const WEEKDAYS = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"];

/** Each period of three days has a clock change: by an hour, by half an hour, at midnight, at 2:45, and by a day. */
describe.each<[string, string, Precision]>([
  ["Europe/Berlin", "2026-03-28", "ms"],
  ["Europe/Berlin", "2026-10-24", "ns"],
  ["Australia/Lord_Howe", "2026-04-03", "us"],
  ["America/Havana", "2026-03-07", "ms"],
  ["Pacific/Chatham", "2026-09-25", "ns"],
  ["Pacific/Apia", "2011-12-29", "ms"],
  ["America/New_York", "1968-10-26", "ns"],
])("in %s from %s, with the precision %s", (zone, date, precision) => {
  const format = new Intl.DateTimeFormat("en-US", {
    timeZone: zone,
    hourCycle: "h23",
    weekday: "short",
    day: "numeric",
    hour: "numeric",
  });
  const ticksAt = (step: number) => BigInt(Date.parse(date) + step * STEP_MS) * TICKS_PER_MS[precision];
  const steps = Array.from({ length: STEPS }, (_, step) => {
    const parts = new Map(
      format.formatToParts(Date.parse(date) + step * STEP_MS).map(({ type, value }) => [type, value]),
    );
    const weekday = WEEKDAYS.indexOf(parts.get("weekday") ?? "") + 1;
    return { hour: Number(parts.get("hour")), day: Number(parts.get("day")), weekday };
  });

  async function query(sql: string, times: readonly bigint[], computesHere = false) {
    const points = times.map((time) => ({ time, value: 1 }));
    const cluster = TestCluster.naive(
      [{ device: "root.a.d", measurement: "x", type: DataType.INT32, points }],
      ["root.a"],
    );
    const result = await executeQuery(parse(sql, { zone, precision }) as SelectStatement, cluster, {
      now: ticksAt(STEPS),
      maxMemoryBytes: cluster.maxMemoryBytes,
      deadline: new Deadline(cluster.clock, 1000),
      signal: new AbortController().signal,
      precision,
      zone,
      computesHere,
    });
    return (await collect(result)).map(({ values }) => values);
  }

  it("the first and the last tick of each quarter of an hour have the fields that Intl gives", async () => {
    const times = steps.flatMap((_, step) => [ticksAt(step), ticksAt(step + 1) - 1n]);
    const rows = await query("SELECT hour(), day(), day_of_week(), date_trunc('day', time), x FROM root.a.d", times);
    const expected = steps.map(({ hour, day, weekday }) => {
      const first = steps.findIndex((step) => step.day === day);
      return [hour, day, weekday, first === 0 ? expect.any(BigInt) : ticksAt(first), 1];
    });
    expect(rows).toEqual(expected.flatMap((row) => [row, row]));
  });

  it.each([false, true])(
    "a held value is divided at local boundaries (on the coordinator: %s)",
    async (computesHere) => {
      const seconds = async (condition: string) =>
        (
          await query(
            `SELECT duration(x) FROM root.a.d WHERE time <= now() AND ${condition}`,
            [ticksAt(0)],
            computesHere,
          )
        )[0]?.[0];
      const toSeconds = ({ length }: readonly unknown[]) => (length * STEP_MS) / 1000;
      for (const hour of [0, 1, 2, 3])
        expect(await seconds(`hour() = ${hour} AND day() > 0`)).toBe(
          toSeconds(steps.filter((step) => step.hour === hour)),
        );
      expect(await seconds("day_of_week() = 7")).toBe(toSeconds(steps.filter(({ weekday }) => weekday === 7)));
    },
  );
});
