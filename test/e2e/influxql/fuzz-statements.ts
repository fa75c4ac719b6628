import type { SeededRandom } from "@ringtide/testkit/testing";

/** Two hours of three hosts, with every type of field, a gap, and a name that is both a tag and a field. */
export const LINES: readonly string[] = ["a,dc=x", "b,dc=x", "c"].flatMap((host, number) =>
  Array.from({ length: 12 }, (_, at) => [
    `cpu,host=${host} v=${(at * 7 + number) % 11}.5,n=${(at * 5) % 13}i,ok=${at % 2 === 0},s="t${at % 3}" ${at * 600_000}`,
    `net,host=${host},k=t rx=${at * 1000}i,k=${at} ${at * 600_000 + number}`,
  ])
    .filter((_, at) => at !== 4 + number)
    .flat(),
);

const RANGE = "time >= 600000ms AND time < '1970-01-01T02:00:00Z'";

export const SEEDS: readonly string[] = [
  `SELECT mean("v") AS "a", count(n) FROM "autogen"."cpu" WHERE ("host"::tag =~ /^(a|b)$/) AND ${RANGE} GROUP BY time(20m), "host" fill(null)`,
  `SELECT last(s), first(ok) FROM cpu WHERE dc != 'x' OR v > 3 GROUP BY * ORDER BY time DESC LIMIT 2 OFFSET 0 SLIMIT 2 SOFFSET 1`,
  `SELECT non_negative_derivative(max(rx), 1s) * 8 FROM net WHERE ${RANGE} GROUP BY time(10m, -5m), host fill(none)`,
  `SELECT sum(n) / count(v) + 1, spread(v) FROM cpu WHERE ${RANGE} GROUP BY time(15m) fill(previous) tz('Europe/Berlin')`,
  `SELECT moving_average(mean(v), 2), mean(v) FROM cpu WHERE ${RANGE} GROUP BY time(10m) fill(linear) ORDER BY time DESC`,
  `SELECT percentile(v, 95), median(n), stddev(v), mode(s) FROM cpu WHERE ${RANGE} GROUP BY time(1h), /d/ fill(0)`,
  `SELECT cumulative_sum(count(distinct(s))) FROM cpu WHERE ${RANGE} GROUP BY time(30m) fill(2.5)`,
  "SELECT integral(v, 1h) / 1000 FROM cpu, net WHERE time < now() - 1d GROUP BY host",
  "SELECT difference(rx), derivative(rx, 1m), elapsed(rx, 1s) FROM net WHERE host = $host GROUP BY host",
  "SELECT max(v) * 2, host, s FROM fuzz..cpu WHERE ok = true AND s !~ /t1/",
  "SELECT top(v, host, 2), n FROM cpu WHERE time <= 2h GROUP BY time(1h)",
  "SELECT bottom(n, 3) FROM cpu GROUP BY dc",
  "SELECT DISTINCT n FROM cpu WHERE n % 2 = 1",
  "SELECT round(v * 1.8), -n, pow(v, 2), log(v, 10), abs(n - 5), n::float FROM cpu WHERE time > 1h LIMIT 5",
  "SELECT *, k::field, k::tag FROM /net|cpu/ WHERE k > 2 OR host <> '' LIMIT 3",
  "SELECT mean(*), min(/v|n/) FROM cpu WHERE time > '1970-01-01 00:30:00' GROUP BY dc",
  "SELECT sum(a) FROM (SELECT last(v) AS a FROM cpu GROUP BY host) WHERE a > 0",
  `SELECT max(d) FROM (SELECT derivative(mean(rx)) AS d FROM net GROUP BY time(10m), *) WHERE ${RANGE} GROUP BY time(1h), host fill(0)`,
  "SELECT count(distinct(host)) FROM (SELECT v + n AS b, host FROM (SELECT * FROM cpu)), net",
  "SELECT * FROM (SELECT top(v, 2), host FROM cpu GROUP BY dc) WHERE host =~ /a|c/; SHOW DATABASES",
  "SHOW TAG VALUES ON fuzz FROM cpu, /n/ WITH KEY IN (host, dc) WHERE dc = 'x' AND time > 1h LIMIT 2 OFFSET 1",
  "SHOW TAG VALUES WITH KEY =~ /o/ WHERE host !~ /b/ OR dc = ''",
  "SHOW MEASUREMENTS WITH MEASUREMENT =~ /(?i)C/ WHERE host = 'a' LIMIT 10",
  "SHOW SERIES FROM autogen.cpu WHERE dc != 'x' LIMIT 5; SHOW RETENTION POLICIES ON fuzz",
  "SHOW TAG KEYS FROM net WHERE k = 't' SLIMIT 1; SHOW FIELD KEYS FROM /./ LIMIT 3",
];

/** Replacing a token by another of its class usually keeps the statement valid, so that it reaches the engine. */
const CLASSES: readonly (readonly string[])[] = [
  `mean count sum min max first last spread stddev median mode percentile distinct integral top bottom derivative abs
  non_negative_derivative difference non_negative_difference moving_average cumulative_sum elapsed round pow log sqrt atan2
  floor sample now`,
  `v n ok s rx k a b d host dc time absent device * /./ "" "*" "a.b" "%" "\`" "v" v::tag host::field n::float v::integer
  s::boolean *::tag __proto__ mean(v) top(v,1) distinct(s) count(*) now() 1 'x' true`,
  `cpu net absent /./ fuzz..cpu other..cpu week.cpu "cpu" "**" "a:b" (SELECT*FROM"cpu") (SELECT(max(v))FROM"cpu")`,
  "0 1 2 3 5 8 10 95 1000 -1 0.5 2.5 -0.0 101 2147483648 9223372036854775807 -9223372036854775808 18446744073709551615 $n",
  "0s 1ns 1500u 1s 1m 5m 10m 15m 20m 30m 1h 2h 1d 1w -1h 15250w -15250w 600000ms now() 1",
  `'x' 'a' 't' '' '\\'' '°' '1970-01-01' '1970-01-01T02:00:00Z' '0000-00-00' '9999-12-31T23:59:59Z' '1677-09-22' 'UTC'
  'Europe/Berlin' 'Pacific/Apia' $host true`,
  "= != <> < <= > >= + - * / %",
  "AND OR",
  "null none previous linear 0 -1.5 9223372036854775807",
  "/a|c/ /t1/ /o/ /b/ /d/ // /^$/ /(?i)\\pL+/ /[^a]{9}/ /(/",
].map((words) => words.split(/\s+/));

const NOISE = [
  ..."()'\"/\\;,.$*-\0\n🌡",
  "::",
  "/*",
  "--",
  " INTO ",
  " GROUP BY time(1h) ",
  " ORDER BY DESC ",
  " LIMIT 1 ",
];
const TOKEN = /\s+|[\w$.]+|"[^"]*"|'[^']*'|\/[^/ ]+\/|[=!<>~:]+|./gs;
const CLAUSE = / (?=FROM|WHERE|GROUP BY|fill|ORDER BY|LIMIT|SLIMIT|tz)/;

/** Returns one of the seeds with up to three changes. */
export function mutatedStatement(random: SeededRandom): string {
  let text = random.pick(SEEDS);
  for (let left = 1 + random.below(3); left > 0; left--)
    text = random.chance(0.25) ? crossed(text, random) : changed(text, random);
  return text;
}

/** Joins the first clauses of one statement with the last ones of another. */
function crossed(text: string, random: SeededRandom): string {
  const [own, other] = [text.split(CLAUSE), random.pick(SEEDS).split(CLAUSE)];
  const at = 1 + random.below(own.length);
  if (random.chance(0.2)) return `${other[0]} FROM (${text}) ${other.slice(2).join(" ")}`;
  return [...own.slice(0, at), ...other.slice(at)].join(" ");
}

function changed(text: string, random: SeededRandom): string {
  const tokens: string[] = text.match(TOKEN) ?? [];
  const known = tokens.flatMap((token, at) =>
    CLASSES.filter((words) => words.includes(token)).map((words) => ({ at, words })),
  );
  if (known.length > 0 && random.chance(0.85)) {
    const { at, words } = random.pick(known);
    const word = random.pick(words);
    tokens[at] = random.chance(0.9) ? word : `${random.pick(CLASSES[0] ?? [])}(${word})`;
  } else {
    const added = random.chance(0.3) ? "" : random.pick(random.chance(0.5) ? NOISE : random.pick(CLASSES));
    tokens.splice(random.below(tokens.length + 1), random.below(3), added);
  }
  return tokens.join("");
}
