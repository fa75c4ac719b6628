import { SeededRandom } from "@ringtide/testkit/testing";
import type { Data } from "./servers.ts";

/** The points that both servers get. `schema.ts` describes them for the generator of statements. */

export const MINUTE_MS = 60_000;
export const HOUR_MS = 60 * MINUTE_MS;
export const DAY_MS = 24 * HOUR_MS;

export interface Period {
  readonly fromMs: number;
  readonly toMs: number;
}

/** Three hours, in the middle of which the clocks of Sydney go back. */
export const HOURS: Period = { fromMs: Date.parse("2025-04-05T14:30Z"), toMs: Date.parse("2025-04-05T17:30Z") };
/** Ten days that also include the day on which the clocks of Berlin go forward. */
export const DAYS: Period = { fromMs: Date.parse("2025-03-28T00:00Z"), toMs: Date.parse("2025-04-07T00:00Z") };

const HOSTS = [
  { host: "app1", tags: "dc=north,host=app1" },
  { host: "app2", tags: "dc=south,host=app2" },
  { host: "Db-1.lan", tags: "dc=north,host=Db-1.lan,rack=r\\ 2" },
  { host: "gw", tags: "host=gw" },
] as const;

const real = (random: SeededRandom, low: number, high: number): string => random.between(low, high).toFixed(8);

/** `app2` has a gap, `gw` starts late, and `app1` stops early. */
function isSilent(host: string, minute: number): boolean {
  return host === "app2" ? minute >= 60 && minute < 96 : host === "gw" ? minute < 44 : host === "app1" && minute > 160;
}

function* hostLines(random: SeededRandom, { host, tags }: (typeof HOSTS)[number], index: number): Generator<string> {
  const counters = new Map<string, number>();
  const counter = (key: string, maxStep: number): string => {
    counters.set(key, (counters.get(key) ?? 0) + random.below(maxStep));
    return `${counters.get(key)}i`;
  };
  for (let minute = 0; minute < 180; minute += 2) {
    if (isSilent(host, minute)) continue;
    if (minute === 70 + 20 * index) counters.clear();
    const at = HOURS.fromMs + minute * MINUTE_MS;
    for (const cpu of ["cpu-total", "cpu0"]) {
      const steal = index < 2 && minute % 14 === 0 ? `,usage_steal=${real(random, 0, 3)}` : "";
      yield `cpu,cpu=${cpu},${tags} usage_user=${real(random, 1, 60)},usage_idle=${real(random, 20, 99)}${steal} ${at}`;
    }
    const total = 2 ** (33 + (index % 2));
    const used = Math.floor(random.between(0.2, 0.9) * total);
    yield `mem,${tags} total=${total}i,used=${used}i,used_percent=${(100 * used) / total},n_users=${random.below(4)}i ${at}`;
    for (const [position, name] of (host === "gw" ? ["wlan0"] : ["eth0", "eth1"]).entries()) {
      const traffic = `bytes_recv=${counter(`${name}r`, 90_000_000)},bytes_sent=${counter(`${name}s`, 20_000_000)}`;
      const shiftMs = index * 7001 + position * 250;
      yield `net,interface=${name},${tags} ${traffic},drop_in=${counter(`${name}d`, 3)} ${at + shiftMs}`;
    }
  }
}

/** Irregular events of all four types. `status` is both a tag and a field. */
function* requestLines(random: SeededRandom): Generator<string> {
  for (let at = HOURS.fromMs, count = 0; at < HOURS.toMs; at += 1 + random.below(80_000), count++) {
    const { host, tags } = random.pick(HOSTS);
    if (isSilent(host, (at - HOURS.fromMs) / MINUTE_MS)) continue;
    const code = random.pick([200, 200, 200, 301, 404, 503]);
    const fields = [
      `code=${code}i,ok=${code < 400},status="${code < 400 ? "served" : "failed"}"`,
      `priority=${count % 5 === 0 ? count - 100 : 3}i`,
      ...(random.chance(0.85) ? [`seconds=${real(random, 0.01, 2)}`] : []),
      ...(random.chance(0.3) ? [`message="${random.pick(["", "slow", 'said \\"no\\"', "<é> & \\\\", "Slow"])}"`] : []),
    ];
    const method = random.pick([",method=GET", ",method=GET", ",method=POST", ""]);
    yield `requests,status=${Math.floor(code / 100)}xx${method},${tags} ${fields} ${at}`;
  }
}

/** Irregular readings, with units as the names of measurements, as Home Assistant writes them. */
function* homeLines(random: SeededRandom, room: string, index: number): Generator<string> {
  let energy = random.between(50, 100);
  // Steps are whole seconds, so the rooms never share a time.
  for (let at = DAYS.fromMs + index; at < DAYS.toMs; at += 1000 * (1800 + random.below(12_000))) {
    if (room === "porch" && at > DAYS.fromMs + 4 * DAY_MS && at < DAYS.fromMs + 6.5 * DAY_MS) continue;
    energy += random.unit();
    const tags = `domain=sensor,entity_id=${room}`;
    yield `°C,${tags} value=${real(random, -6, 24)},friendly_name="${room} °C" ${at}`;
    yield `kWh,${tags} value=${energy.toFixed(8)} ${at}`;
    yield `power\\ meter,${tags} watts=${real(random, 0, 2000)},on=${random.chance(0.5)} ${at}`;
  }
}

/** Names that need quotes, points without tags, and integers above 2^53. */
function* oddLines(random: SeededRandom): Generator<string> {
  for (let at = HOURS.fromMs, count = 0n; at < HOURS.toMs; at += 3 * MINUTE_MS, count++) {
    const tags = random.pick(["", ",a:b=it's", ",a:b=x\\,y\\=z,from=10.0.0.7:80", ",from=Zürich", ",from=%25*"]);
    const fields = `used\\ %=${real(random, -1, 1)},select=${random.below(7) - 3}i,serial=${2n ** 53n + 3n * count}i`;
    yield `my.app/log${tags} ${fields} ${at}`;
  }
}

/** From the day before yesterday to tomorrow, for statements with `now()`. */
function* recentLines(random: SeededRandom, todayMs: number): Generator<string> {
  for (let step = 0; step < 4 * 72; step++) {
    const at = todayMs - 2 * DAY_MS + step * 20 * MINUTE_MS + 7 * MINUTE_MS;
    yield `recent,probe=p${step % 2} level=${real(random, 0, 10)},errors=${random.below(3)}i ${at}`;
  }
}

function* archiveLines(random: SeededRandom): Generator<string> {
  for (const { tags } of HOSTS)
    for (let at = DAYS.fromMs; at < DAYS.toMs; at += 8 * HOUR_MS) {
      yield `mem,${tags} used_percent=${real(random, 20, 90)} ${at}`;
      yield `uptime,${tags} ratio=${real(random, 0.9, 1)} ${at}`;
    }
}

/** The same points for every seed of the statements, so that a statement can be repeated on its own. */
export function sampleData(nowMs = Date.now()): Data {
  const random = new SeededRandom(57);
  return {
    autogen: [
      ...HOSTS.flatMap((host, index) => [...hostLines(random, host, index)]),
      ...requestLines(random),
      ...["attic", "hall", "porch"].flatMap((room, index) => [...homeLines(random, room, index)]),
      ...oddLines(random),
      ...recentLines(random, Math.floor(nowMs / DAY_MS) * DAY_MS),
    ],
    archive: [...archiveLines(random)],
  };
}
