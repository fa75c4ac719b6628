/** Statements with the answers of InfluxDB 1.6. The points lie on both sides of 1970, so they span two eras. */

export const LINES: readonly string[] = [
  'm,dc=x,host=a f=1.5,i=10i,s="one",b=true -25000',
  "m,dc=x,host=a f=4,i=17i,b=false -15000",
  'm,dc=x,host=a f=4,i=3i,s="two" 5000',
  "m,dc=x,host=a f=-2.5,i=24i,b=true 25000",
  "m,dc=x,host=b f=8,i=1i -15000",
  "m,dc=x,host=b f=0.5,i=0i,only=7i 12000",
  "m,dc=y,host=c f=3 1000",
  "m f=6 21000",
  'n,host=a,k=tag k="field",f=9 2000',
  "big from=1700000000000000001i,until=1700000000000000004i 1000",
  "day v=1 1729980000000",
  "day v=2 1729990800000",
  "day v=4 1730068200000",
  "day v=8 1730070000000",
];

const RANGE = "time >= -30s AND time < 30s";

/** Each series of an answer is its name with its tags, its columns, and its rows. */
export const RULES: readonly (readonly [rule: string, statement: string, ...series: string[]])[] = [
  [
    "windows count from 1970, and the first has only points in the range",
    "SELECT sum(i) FROM m WHERE time >= -20s AND time < 10s GROUP BY time(30s)",
    "m: time sum | -30000 18 | 0 3",
  ],
  [
    "an offset may be negative",
    `SELECT count(f) FROM m WHERE ${RANGE} GROUP BY time(20s, -5s)`,
    "m: time count | -45000 0 | -25000 3 | -5000 3 | 15000 2",
  ],
  [
    "without a lower bound, each series starts at its first point",
    "SELECT max(f) FROM m WHERE time < 30s AND dc = 'x' GROUP BY time(10s), host",
    "m,host=a: time max | -30000 1.5 | -20000 4 | -10000 null | 0 4 | 10000 null | 20000 -2.5",
    "m,host=b: time max | -20000 8 | -10000 null | 0 null | 10000 0.5 | 20000 null",
  ],
  [
    "days follow the local clock",
    "SELECT sum(v) FROM day WHERE time >= '2024-10-27' AND time < '2024-10-29' GROUP BY time(24h) tz('Europe/Berlin')",
    "day: time sum | 1729980000000 7 | 1730070000000 8",
  ],
  [
    "a selector alone has the time of its point, the earliest among equals",
    "SELECT max(f) * 2 FROM m WHERE host = 'a'",
    "m: time max | -15000 8",
  ],
  [
    "several aggregates have the lower bound as their time",
    "SELECT min(f), max(f) FROM m WHERE time >= -20s",
    "m: time min max | -20000 -2.5 8",
  ],
  [
    "first takes the greatest value of one time",
    "SELECT first(f) FROM m WHERE time >= -20s AND time < 0s GROUP BY time(20s)",
    "m: time first | -20000 8",
  ],
  [
    "a selector gives the other fields and tags of its point",
    "SELECT min(f), i, host FROM m GROUP BY dc",
    "m,dc=: time min i host | 21000 6 null null",
    "m,dc=x: time min i host | 25000 -2.5 24 a",
    "m,dc=y: time min i host | 1000 3 null c",
  ],
  ["percentile alone has the time of its point", "SELECT percentile(f, 40) FROM m", "m: time percentile | -25000 1.5"],
  [
    "a series without points in the range is left out",
    "SELECT count(f) FROM m WHERE time >= 10s AND time < 20s GROUP BY time(5s), host fill(0)",
    "m,host=b: time count | 10000 1 | 15000 0",
  ],
  [
    "fill comes before arithmetic",
    `SELECT mean(f) + 1 FROM m WHERE host = 'b' AND ${RANGE} GROUP BY time(20s) fill(0)`,
    "m: time mean | -40000 1 | -20000 9 | 0 1.5 | 20000 1",
  ],
  [
    "fill cuts the fraction off for integers",
    `SELECT max(i), max(f) FROM m WHERE host = 'b' AND ${RANGE} GROUP BY time(20s) fill(2.5)`,
    "m: time max max_1 | -40000 2 2.5 | -20000 1 8 | 0 0 0.5 | 20000 2 2.5",
  ],
  [
    "linear cuts the fraction off the result",
    `SELECT last(i) FROM m WHERE host = 'a' AND ${RANGE} GROUP BY time(5s) fill(linear)`,
    "m: time last | -30000 null | -25000 10 | -20000 13 | -15000 17 | -10000 13 | -5000 10 | 0 6 | 5000 3 | 10000 8 | 15000 13 | 20000 18 | 25000 24",
  ],
  [
    "with DESC, previous takes the later window",
    `SELECT last(i) FROM m WHERE host = 'b' AND ${RANGE} GROUP BY time(10s) fill(previous) ORDER BY time DESC`,
    "m: time last | 20000 null | 10000 0 | 0 0 | -10000 0 | -20000 1 | -30000 1",
  ],
  [
    "a count is 0 in an empty window, and null in a series without the field",
    `SELECT count(only), count(f) FROM m WHERE dc = 'x' AND ${RANGE} GROUP BY time(30s), host`,
    "m,host=a: time count count_1 | -30000 null 2 | 0 null 2",
    "m,host=b: time count count_1 | -30000 0 1 | 0 1 1",
  ],
  [
    "fill applies to counts",
    `SELECT count(only) FROM m WHERE ${RANGE} GROUP BY time(20s) fill(-1)`,
    "m: time count | -40000 -1 | -20000 -1 | 0 1 | 20000 -1",
  ],
  [
    "a deviation of one point is null, and is not filled",
    `SELECT stddev(f) FROM m WHERE host = 'b' AND ${RANGE} GROUP BY time(20s) fill(9)`,
    "m: time stddev | -40000 9 | -20000 null | 0 null | 20000 9",
  ],
  [
    "a derivative reads one more window, and other items do not",
    "SELECT mean(i), derivative(mean(i), 1s) FROM m WHERE host = 'a' AND time >= -18s AND time < 30s GROUP BY time(10s)",
    "m: time mean derivative | -20000 17 0.7 | -10000 null null | 0 3 -0.7 | 10000 null null | 20000 24 1.05",
  ],
  [
    "with DESC, the sign of a derivative turns",
    "SELECT derivative(i) FROM m WHERE host = 'a' ORDER BY time DESC",
    "m: time derivative | 5000 -1.05 | -15000 0.7 | -25000 -0.7",
  ],
  [
    "non_negative_difference leaves out decreases",
    "SELECT non_negative_difference(i) FROM m GROUP BY host",
    "m,host=a: time non_negative_difference | -15000 7 | 25000 21",
  ],
  [
    "transformations of windows",
    `SELECT moving_average(sum(f), 2), cumulative_sum(sum(f)), elapsed(sum(f), 1s) FROM m WHERE ${RANGE} GROUP BY time(10s)`,
    "m: time moving_average cumulative_sum elapsed | -30000 null 1.5 null | -20000 6.75 13.5 10 | 0 9.5 20.5 20 | 10000 3.75 21 10 | 20000 2 24.5 10",
  ],
  [
    "division and rounding",
    "SELECT i / 2, f / i, i % 0, round(f), only + 1 FROM m WHERE dc = 'x' GROUP BY host",
    "m,host=a: time i f_i i_1 round only | -25000 5 0.15 0 2 null | -15000 8.5 0.2352941176 0 4 null | 5000 1.5 1.333333333 0 4 null | 25000 12 -0.1041666667 0 -3 null",
    "m,host=b: time i f_i i_1 round only | -15000 0.5 8 0 8 null | 12000 0 0 0 1 8",
  ],
  [
    "conditions on fields hold for each point, and may be joined to tags",
    "SELECT f FROM m WHERE i > 15 OR host = 'c' OR s = 1",
    "m: time f | -15000 4 | 1000 3 | 25000 -2.5",
  ],
  [
    "a missing or unknown tag is empty, and its series is first",
    "SELECT count(f) FROM m WHERE unknown = '' AND host !~ /^(a|b)$/ GROUP BY host",
    "m,host=: time count | 0 1",
    "m,host=c: time count | 0 1",
  ],
  ["tags have no order", "SELECT f FROM m WHERE host > 'a'"],
  ["tags alone give no rows", "SELECT host FROM m"],
  [
    "a field hides a tag of the same name",
    "SELECT *, k::tag FROM n WHERE k = 'field'",
    "n: time f host k k_1 k_2 | 2000 9 a field tag tag",
  ],
  [
    "each measurement has its own series",
    "SELECT count(f), count(k) FROM /^[mn]$/",
    "m: time count count_1 | 0 8 null",
    "n: time count count_1 | 0 1 1",
  ],
  [
    "LIMIT and OFFSET apply to each series, and DESC reverses the series",
    "SELECT f FROM m GROUP BY host ORDER BY time DESC LIMIT 1 OFFSET 1",
    "m,host=b: time f | -15000 8",
    "m,host=a: time f | 5000 4",
  ],
  [
    "SLIMIT counts series without rows, in ascending order",
    "SELECT f FROM m WHERE time > 10s GROUP BY host ORDER BY time DESC SLIMIT 3 SOFFSET 1",
    "m,host=b: time f | 12000 0.5",
    "m,host=a: time f | 25000 -2.5",
  ],
  [
    "names of columns",
    "SELECT mean(f), mean(i), mean(f) + max(i), mean(*), mean(absent) FROM m WHERE host = 'b'",
    "m: time mean mean_1 mean_max mean_f mean_i mean_only mean_2 | 0 4.25 0.5 5.25 4.25 0.5 7 null",
  ],
  [
    "functions that need all points",
    "SELECT median(f), percentile(f, 50), spread(i), count(distinct(f)), mode(f), max(b) FROM m",
    "m: time median percentile spread count mode max | 0 3.5 3 24 7 4 true",
  ],
  [
    "integral cuts the line at the end of a window",
    `SELECT integral(f) FROM m WHERE host = 'a' AND ${RANGE} GROUP BY time(10s)`,
    "m: time integral | -30000 10.625 | -20000 36.875 | 0 75.9375 | 20000 -0.9375",
  ],
  [
    "distinct",
    `SELECT distinct(f) FROM m WHERE host = 'a' AND ${RANGE} GROUP BY time(1m, 30s)`,
    "m: time distinct | -30000 1.5 | -30000 4 | -30000 -2.5",
  ],
  [
    "top gives rows in order of time, one for each tag",
    "SELECT top(f, host, 3) FROM m",
    "m: time top host | -15000 8 b | -15000 4 a | 21000 6 null",
  ],
  [
    "a subquery inherits range, tags and windows",
    `SELECT sum(best) FROM (SELECT max(f) AS best FROM m GROUP BY host) WHERE ${RANGE} GROUP BY time(30s), dc`,
    "m,dc=: time sum | -30000 null | 0 6",
    "m,dc=x: time sum | -30000 12 | 0 4.5",
    "m,dc=y: time sum | -30000 null | 0 3",
  ],
  [
    "an outer statement filters by columns and tags",
    "SELECT twice, host FROM (SELECT f * 2 AS twice FROM m GROUP BY host) WHERE twice > 6 AND host != 'b'",
    "m: time twice host | -15000 8 a | 5000 8 a | 21000 12 ",
  ],
  [
    "a derivative in a subquery stays within the outer range",
    "SELECT sum(d) FROM (SELECT difference(max(i)) AS d FROM m GROUP BY time(10s), host) WHERE time >= -20s AND time < 30s GROUP BY time(10s) fill(none)",
    "m: time sum | 0 -14 | 10000 -1 | 20000 21",
  ],
  [
    "rows of several subqueries are interleaved",
    "SELECT v FROM (SELECT i AS v FROM m WHERE host = 'b'), (SELECT f AS v FROM m WHERE host = 'c')",
    "m: time v | -15000 1 | 1000 3 | 12000 0",
  ],
  [
    "a selector that is repeated with a cast still has the time of its point",
    "SELECT max(f), max(f::float) * 2 FROM m",
    "m: time max max_1 | -15000 8 16",
  ],
  [
    "a function of all fields leaves out an unknown column of a subquery",
    "SELECT sum(*) FROM (SELECT absent, i FROM m WHERE host = 'b')",
    "m: time sum_i | 0 1",
  ],
  [
    "a tag that a subquery selects can be read as a string",
    "SELECT count(h::string) FROM (SELECT i, host AS h FROM m WHERE host = 'b')",
    "m: time count | 0 2",
  ],
  [
    "two missing tags are equal outside a subquery",
    "SELECT count(i) FROM (SELECT i FROM m) WHERE absent = unknown",
    "m: time count | 0 6",
  ],
  ["two missing tags of a measurement are not equal", "SELECT count(i) FROM m WHERE absent = unknown"],
  [
    "SLIMIT counts series that lack the field",
    "SELECT max(only) FROM m GROUP BY host SLIMIT 1 SOFFSET 2",
    "m,host=b: time max | 12000 7",
  ],
  [
    "a table of one value for each series is in the order of the series",
    "SELECT * FROM (SELECT last(f) FROM m WHERE host != '' GROUP BY host)",
    "m: time host last | 25000 a -2.5 | 12000 b 0.5 | 1000 c 3",
  ],
  [
    "bit operators bind like * and +",
    "SELECT i & 3, i | 4 & 6, i ^ -1 FROM m WHERE host = 'a'",
    "m: time i i_1 i_2 | -25000 2 14 -11 | -15000 1 21 -18 | 5000 3 7 -4 | 25000 0 28 -25",
  ],
  ["bit operators work in conditions", "SELECT i FROM m WHERE i & 2 = 2", "m: time i | -25000 10 | 5000 3"],
  [
    "a missing Boolean counts as false",
    "SELECT b | true, b ^ b, i FROM m WHERE host = 'a'",
    "m: time b b_b i | -25000 true false 10 | -15000 true false 17 | 5000 true null 3 | 25000 true false 24",
  ],
  [
    "integers are subtracted exactly",
    'SELECT until - "from", until % 10 FROM big',
    "big: time until_from until | 1000 3 4",
  ],
  ["the remainder of two fields is exact", 'SELECT until % "from" FROM big', "big: time until_from | 1000 3"],
  [
    "two dates differ by a duration",
    "SELECT f FROM m WHERE time = '1970-01-01' + ('2020-01-01 00:00:05' - '2020-01-01')",
    "m: time f | 5000 4",
  ],
  [
    "a sample has the times of its points, also in windows",
    "SELECT sample(s, 5), i FROM m WHERE time >= -30s AND time < 30s GROUP BY time(20s)",
    "m: time sample i | -25000 one 10 | 5000 two 3",
  ],
  [
    "_name is the measurement",
    "SELECT count(f) FROM m, n WHERE _name = 'n' OR host = 'b'",
    "m: time count | 0 2",
    "n: time count | 0 1",
  ],
  [
    "OR may repeat a range",
    "SELECT f FROM m WHERE (host = 'b' AND time > 0) OR (host = 'c' AND time > 0)",
    "m: time f | 1000 3 | 12000 0.5",
  ],
  [
    "exponential_moving_average warms up",
    "SELECT exponential_moving_average(f, 3) AS a, exponential_moving_average(f, 2, 1, 'simple') AS b FROM m WHERE time > 0",
    "m: time a b | 5000 null 3.5 | 12000 2.083333333 1.5 | 21000 4.041666667 4.5 | 25000 0.7708333333 -0.1666666667",
  ],
  [
    "double_exponential_moving_average warms up",
    "SELECT double_exponential_moving_average(f, 3) AS a, double_exponential_moving_average(f, 2, 1, 'simple') AS b FROM m WHERE time > 0",
    "m: time a b | 5000 null 3.5 | 12000 1.402777778 0.5 | 21000 4.680555556 5.166666667 | 25000 -0.5451388889 -1.5",
  ],
  [
    "triple_exponential_moving_average warms up",
    "SELECT triple_exponential_moving_average(f, 3) AS a, triple_exponential_moving_average(f, 2, 1, 'simple') AS b FROM m WHERE time > 0",
    "m: time a b | 5000 null 3.5 | 12000 0.9884259259 -0.5 | 21000 5.133101852 5.166666667 | 25000 -1.296296296 -2.166666667",
  ],
  [
    "triple_exponential_derivative warms up",
    "SELECT triple_exponential_derivative(f, 3) AS a, triple_exponential_derivative(f, 2, 1, 'simple') AS b FROM m WHERE time > 0",
    "m: time a b | 5000 null 16.66666667 | 12000 null -28.57142857 | 21000 6.14973262 26.66666667 | 25000 -17.56027348 -42.10526316",
  ],
  [
    "relative_strength_index warms up",
    "SELECT relative_strength_index(f, 3) AS a, relative_strength_index(f, 2, 1, 'simple') AS b FROM m WHERE time > 0",
    "m: time a b | 5000 null 100 | 12000 null 53.33333333 | 21000 72 85.41666667 | 25000 33.75 27.33333333",
  ],
  [
    "chande_momentum_oscillator warms up",
    "SELECT chande_momentum_oscillator(f, 3) AS a, chande_momentum_oscillator(f, 2, 1, 'simple') AS b FROM m WHERE time > 0",
    "m: time a b | 5000 null 100 | 12000 -55.55555556 6.666666667 | 21000 30 70.83333333 | 25000 -37.14285714 -45.33333333",
  ],
  [
    "kaufmans_efficiency_ratio warms up",
    "SELECT kaufmans_efficiency_ratio(f, 3) AS a, kaufmans_efficiency_ratio(f, 2, 1) AS b FROM m WHERE time > 0",
    "m: time a b | 5000 null 1 | 12000 null 0.5555555556 | 21000 0.3 0.2222222222 | 25000 0.3714285714 0.2142857143",
  ],
  [
    "kaufmans_adaptive_moving_average warms up",
    "SELECT kaufmans_adaptive_moving_average(f, 3) AS a, kaufmans_adaptive_moving_average(f, 2, 1) AS b FROM m WHERE time > 0",
    "m: time a b | 5000 null 3.444444444 | 12000 null 3.442673027 | 21000 0.8305723205 3.543262265 | 25000 0.5539911824 3.31687575",
  ],
];
