import { SeededRandom } from "@ringtide/testkit/testing";
import { tagCondition } from "./conditions.ts";
import { MEASUREMENTS } from "./schema.ts";
import { randomSelect, sourceName } from "./selects.ts";
import { DATABASE } from "./servers.ts";
import { type Statement, textOf } from "./statement.ts";
import { identifier, patternFor, some, weighted } from "./words.ts";

function randomShow(random: SeededRandom): string {
  const measurement = random.pick(MEASUREMENTS);
  const maybe = (probability: number, text: string): string => (random.chance(probability) ? ` ${text}` : "");
  const pattern = patternFor(random, [measurement.name, "cpu", "net"]);
  const keys = Object.keys(measurement.tags);
  const key = (name = random.pick(keys)): string => identifier(random, name);
  const tag = (): string => tagCondition(random, measurement);
  const on = maybe(0.15, `ON ${identifier(random, DATABASE)}`);
  const source = sourceName(random, measurement).replace(/^"?compat"?\.+/, "");
  const from = maybe(0.75, `FROM ${random.pick([source, source, source, source, source, pattern, `${source}, net`])}`);
  const where = maybe(0.4, `WHERE ${random.pick([tag(), tag(), `${tag()} AND ${tag()}`, `${tag()} OR ${tag()}`])}`);
  const limit = maybe(0.2, `LIMIT ${random.pick([1, 2, 3, 100])}${maybe(0.4, `OFFSET ${1 + random.below(2)}`)}`);
  const withKey = weighted(
    random,
    [12, () => `= ${key()}`],
    [2, () => `IN (${some(random, keys, 2).map((name) => key(name))})`],
    [2, () => `${random.pick(["=~", "=~", "!~"])} ${patternFor(random, keys)}`],
    [1, () => `!= ${key()}`],
  );
  const withName = random.pick([`=~ ${pattern}`, `=~ ${pattern}`, `= ${identifier(random, measurement.name)}`]);
  return weighted(
    random,
    [40, () => `SHOW TAG VALUES${on}${from} WITH KEY ${withKey}${where}${limit}`],
    [15, () => `SHOW TAG KEYS${on}${from}${where}${limit}`],
    [13, () => `SHOW FIELD KEYS${on}${from}${limit}`],
    [15, () => `SHOW MEASUREMENTS${on}${maybe(0.5, `WITH MEASUREMENT ${withName}`)}${where}${limit}`],
    [14, () => `SHOW SERIES${on}${from}${where}${limit}`],
    [2, () => `SHOW RETENTION POLICIES${on}`],
    [1, () => "SHOW DATABASES"],
  );
}

/** Lists of items for `requests`. Most are invalid, at least with one of `ENDINGS`. */
const DOUBTFUL_ITEMS =
  `mean(code), code; max(code), min(code), host; code; *; mean(); mean(code, 2); mean(1); mean(code + 1)
mean(max(code)); mean(message); sum(ok); max(message); max(ok); median(message); spread(ok); mean(host); count(host)
nothing(code); 1; 1 + 1; 'code'; time; count(time); * + 1; mean(*) * 2; mean(*), code; code + message; message + 'x'
ok + 1; code > 200; percentile(seconds); percentile(seconds, 'a'); percentile(seconds, 101); top(seconds, 0); top(seconds)
top(seconds, 2), mean(code); top(seconds, 2), bottom(seconds, 2); top(*, 2); top(message, 1); distinct(code), code
distinct(code), count(code); distinct(code, ok); distinct(*); distinct(host); sum(distinct(code)); count(distinct(*))
derivative(mean(code)); derivative(code); derivative(code, 1); derivative(code, 0s); derivative(message); derivative(code), code
difference(code, 1s); moving_average(code, 1); moving_average(code); moving_average(code, 2.5); integral(code, 5)
integral(mean(code)); cumulative_sum(derivative(mean(seconds))); abs(message); abs(); pow(code); round(code, 2); abs(*)
sample(seconds, 1000); holt_winters(mean(seconds), 2, 0); code & 1; code | 1; code AS; code,; (code; code::nothing`.split(
    /; |\n/,
  );

const RANGE = "time >= '2025-04-05T15:00:00Z' AND time < '2025-04-05T15:30:00Z'";
const ENDINGS = [`WHERE ${RANGE}`, `WHERE ${RANGE} GROUP BY time(10m)`];

/** What follows `SELECT count(code) FROM`. */
const DOUBTFUL_ENDINGS = [
  ...[
    "time",
    "time()",
    "time(5)",
    "time(1m), time(2m)",
    "time(1m, 1)",
    "time(0s)",
    "1",
    "mean(code)",
    "code",
    "'host'",
  ].map((dimension) => `requests WHERE ${RANGE} GROUP BY ${dimension}`),
  ...[
    "fill()",
    "fill(next)",
    "fill('a')",
    "ORDER BY code",
    "LIMIT -1",
    "LIMIT 1.5",
    "LIMIT 0",
    "tz('Mars')",
    "tz(1)",
    "HAVING 1",
  ].map((clause) => `requests WHERE ${RANGE} GROUP BY time(10m) ${clause}`),
  ...`time > 'yesterday'; time != 0; time =~ /1/; time > '2025-13-01'; time > now; time > now() - 1y; time > true; code; ok
mean(code) > 1; host =~ 'gw'; host = /gw/; host =~ /(/; host IN ('gw'); NOT ok; host = 'gw; host LIKE 'g%'; host = $host
time < 5s OR time > 10s; host IS NULL; code BETWEEN 1 AND 2`
    .split(/; |\n/)
    .map((where) => `requests WHERE ${where}`),
  ...[
    "",
    "absent",
    "absent.requests",
    "absent.autogen.requests",
    "a.b.c.d",
    "'requests'",
    "(requests)",
    "(SHOW SERIES)",
  ],
  "(SELECT code FROM requests ORDER BY time DESC) ORDER BY time ASC",
];

function doubtful(random: SeededRandom): string {
  return random.chance(0.6)
    ? `SELECT ${random.pick(DOUBTFUL_ITEMS)} FROM requests ${random.pick(ENDINGS)}`
    : `SELECT count(code) FROM ${random.pick(DOUBTFUL_ENDINGS)}`;
}

function randomStatement(random: SeededRandom): Statement {
  const epoch = weighted(random, [65, () => "ms"], [25, () => ""], [10, () => random.pick(["s", "u", "ns", "m", "h"])]);
  const parameters = {
    ...(epoch !== "" && { epoch }),
    ...(random.chance(0.03) && { chunked: "true", chunk_size: random.pick(["1", "7", "1000"]) }),
  };
  const select = randomSelect(random);
  return weighted<Statement>(
    random,
    [85, () => ({ text: textOf(select), parameters, select })],
    [9, () => ({ text: randomShow(random), parameters })],
    [5, () => ({ text: doubtful(random), parameters })],
    [
      1,
      () => ({
        text: `${randomShow(random)};${random.pick([doubtful, randomShow])(random)};\n${randomShow(random)};`,
        parameters,
      }),
    ],
  );
}

/** A longer run of a seed begins with the statements of a shorter one. */
export function randomStatements(seed: number, count: number): Statement[] {
  const random = new SeededRandom(seed);
  return Array.from({ length: count }, () => randomStatement(new SeededRandom(random.uint32())));
}
