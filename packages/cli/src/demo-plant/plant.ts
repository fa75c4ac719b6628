/* Simulates the plant of docs/recipes.md. That page shows results, so the data must be the same on every machine. */

export const DATABASE = "root.demo";
export const ZONE = "Europe/Berlin";

const MINUTE_MS = 60_000;
const DAY_MINUTES = 1440;
/** A Monday. The clocks go forward on March 30. */
const START_MS = Date.parse("2025-03-17T00:00+01:00");
const CLOCK_CHANGE_MS = Date.parse("2025-03-30T02:00+01:00");
const END_MS = Date.parse("2025-04-07T00:00+02:00");

export const TYPES = {
  state: "TEXT",
  batch: "TEXT",
  pressure: "DOUBLE",
  power: "DOUBLE",
  temperature: "DOUBLE",
  kwh: "DOUBLE",
  parts: "INT32",
  volts: "DOUBLE",
  amps: "DOUBLE",
} as const;

export const UNITS: Readonly<Record<string, string>> = {
  pressure: "bar",
  power: "kW",
  temperature: "°C",
  kwh: "kWh",
  volts: "V",
  amps: "A",
};

type Measurement = keyof typeof TYPES;

/** An interval of time, without its end. */
type Period = readonly [from: string, to: string];

export interface Machine {
  readonly name: string;
  readonly line: string;
  readonly vendor: string;
  readonly runningKw: number;
  readonly runningCelsius: number;
  /** When the energy meter restarts at 0. */
  readonly reset?: string;
  /** When the energy meter is replaced by one that has already counted something. */
  readonly replaced?: string;
  /** The energy meter reports another value during this time. */
  readonly wrongKwh?: readonly [Period, number];
  /** The periodic readings of this time are lost. */
  readonly gap?: Period;
  /** The points of this time arrive after all others. */
  readonly late?: Period;
  readonly overheats?: Period;
}

export const MACHINES: readonly Machine[] = [
  { name: "press1", line: "a", vendor: "acme", runningKw: 48, runningCelsius: 55, reset: "2025-03-25T10:00+01:00" },
  {
    name: "press2",
    line: "b",
    vendor: "borg",
    runningKw: 52,
    runningCelsius: 58,
    wrongKwh: [["2025-03-27T10:00+01:00", "2025-03-27T10:03+01:00"], 0],
    late: ["2025-03-25T08:00+01:00", "2025-03-25T20:00+01:00"],
  },
  {
    name: "lathe1",
    line: "a",
    vendor: "acme",
    runningKw: 12,
    runningCelsius: 40,
    wrongKwh: [["2025-04-01T09:30+02:00", "2025-04-01T09:31+02:00"], 999_999.9],
  },
  {
    name: "lathe2",
    line: "b",
    vendor: "acme",
    runningKw: 14,
    runningCelsius: 42,
    gap: ["2025-03-26T09:00+01:00", "2025-03-26T15:00+01:00"],
  },
  { name: "oven1", line: "a", vendor: "borg", runningKw: 80, runningCelsius: 85, reset: "2025-04-02T16:00+02:00" },
  {
    name: "oven2",
    line: "b",
    vendor: "borg",
    runningKw: 75,
    runningCelsius: 86,
    replaced: "2025-03-28T12:00+01:00",
    overheats: ["2025-03-27T13:00+01:00", "2025-03-27T13:45+01:00"],
  },
];

export interface Points {
  readonly measurement: Measurement;
  readonly timesMs: number[];
  readonly values: (number | string)[];
}

/** Park and Miller's generator. It returns numbers between 0 and 1. */
function seededRandom(seed: number): () => number {
  let state = seed;
  return () => {
    state = (state * 48_271) % 2_147_483_647;
    return state / 2_147_483_647;
  };
}

function during(period: Period | undefined): (timeMs: number) => boolean {
  const [from = 0, to = 0] = period?.map(Date.parse) ?? [];
  return (timeMs) => timeMs >= from && timeMs < to;
}

/** The plant works from 6:00 to 22:00, Monday to Friday. */
function isWorkingTime(timeMs: number): boolean {
  const minutes = (timeMs - START_MS) / MINUTE_MS + (timeMs >= CLOCK_CHANGE_MS ? 60 : 0);
  const hour = (minutes % DAY_MINUTES) / 60;
  return (minutes / DAY_MINUTES) % 7 < 5 && hour >= 6 && hour < 22;
}

function nextState(state: string, timeMs: number, chance: number): string {
  if (!isWorkingTime(timeMs)) return "off";
  if (state !== "running") return chance < 0.06 ? "running" : state;
  if (chance < 0.003) return "fault";
  return chance < 0.012 ? "idle" : state;
}

/** Returns all points of a machine, in the order in which they arrive. */
export function simulate(machine: Machine): readonly Points[] {
  const number = MACHINES.indexOf(machine) + 1;
  const random = seededRandom(number * 7_654_321);
  const isLost = during(machine.gap);
  const isDelayed = during(machine.late);
  const isOverheating = during(machine.overheats);
  const resetMs = Date.parse(machine.reset ?? "");
  const replacedMs = Date.parse(machine.replaced ?? "");
  const [wrongPeriod, wrongKwh = 0] = machine.wrongKwh ?? [];
  const isWrong = during(wrongPeriod);
  const sent = new Map<string, Points>();
  const send = (measurement: Measurement, timeMs: number, value: number | string): void => {
    const key = isDelayed(timeMs) ? `late ${measurement}` : measurement;
    const points = sent.get(key) ?? { measurement, timesMs: [], values: [] };
    sent.set(key, points);
    // No two machines share a timestamp.
    points.timesMs.push(timeMs + number * 1000);
    points.values.push(typeof value === "number" ? Math.round(value * 10) / 10 : value);
  };
  let state = "";
  let runningMinutes = 0;
  let temperature = 20;
  let kwh = 70_000 + number * 4000;
  let parts = 0;
  for (let timeMs = START_MS; timeMs < END_MS; timeMs += MINUTE_MS) {
    const isRunning = state === "running";
    const standby = state === "idle" || state === "fault" ? 0.2 : 0.05;
    const power = machine.runningKw * (isRunning ? 0.9 + 0.2 * random() : standby);
    const target = isRunning ? machine.runningCelsius + 4 * random() : 20;
    temperature += ((isOverheating(timeMs) ? 99 : target) - temperature) / 8;
    kwh = (timeMs === resetMs ? 0 : kwh) + power / 60;
    if (timeMs === replacedMs) kwh = 150;
    if (isRunning) parts = (parts + 10 + Math.floor(5 * random())) % 65_536;
    if (!isLost(timeMs)) {
      send("power", timeMs, power);
      send("temperature", timeMs, temperature);
      send("kwh", timeMs, isWrong(timeMs) ? wrongKwh : kwh);
      send("parts", timeMs, parts);
      if (timeMs % (5 * MINUTE_MS) === 0) {
        send("volts", timeMs + 10_000, 396 + 8 * random());
        send("amps", timeMs + 20_000, power * 2.5);
      }
    }
    const next = nextState(state, timeMs, random());
    if (next !== state) {
      send("state", timeMs + 30_000, next);
      send("pressure", timeMs + 40_000, next === "running" ? 4.5 + random() : 0.5);
    }
    state = next;
    if (state !== "running") continue;
    if (runningMinutes % 300 === 0) send("batch", timeMs + 30_000, `B${number * 100 + runningMinutes / 300}`);
    runningMinutes++;
  }
  return [...sent.values()];
}
