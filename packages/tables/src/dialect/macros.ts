/**
 * Functions that DuckDB lacks, or defines otherwise than PostgreSQL. Each replaces the function of its name, except
 * those with a leading underscore, which rewrites choose by type. An indented line continues a definition.
 * A macro evaluates an argument at each mention, even a subquery; `apply` evaluates it once.
 */
export const MACROS: readonly string[] = String.raw`
_digits(v) AS apply([v], lambda x: if(abs(x) < 1e14, printf('%.15g', x)::DOUBLE, x))[1]
_round(x, n := 0) AS round(pg._digits(x * 10 ^ n)) / 10 ^ n + 0
_trunc(x, n := 0) AS trunc(pg._digits(x * 10 ^ n)) / 10 ^ n + 0
_float_text(v, large) AS apply([v], lambda x:
  CASE WHEN NOT isfinite(x) THEN if(isnan(x), 'NaN', replace(x::TEXT, 'inf', 'Infinity'))
  WHEN abs(x) >= large AND abs(x) < 1e16 THEN regexp_replace(rtrim(regexp_replace(replace(x::TEXT, '.', ''),
    '\d', '\0.'), '0'), '\.$', '') || printf('e+%02d', strpos(abs(x)::TEXT, '.') - 2)
  ELSE regexp_replace(x::TEXT, '\.0$', '') END)[1]
_bool_text(x) AS left(x::TEXT, 1)
_numeric_text(x) AS if(typeof(x) = 'DOUBLE', pg._float_text(pg._digits(x::DOUBLE), 1e16), x::TEXT)
_interval_text(x) AS regexp_replace(regexp_replace(replace(x::TEXT, 'month', 'mon'), '-1 [a-z]+', '\0s', 'g'),
  '(-\d+ [a-z]+ )(\d)', '\1+\2', 'g')
_add(v, i) AS apply([{t: v, i: i, days: date_trunc('day', i)}],
  lambda x: if(x['days'] = '0s', x['t'], x['t']::TIMESTAMP + x['days']) + (x['i'] - x['days']))[1]
_subtract(t, i) AS pg._add(t, -i)
_elapsed(a, b) AS make_timestamp(epoch_us(a::TIMESTAMPTZ)) - make_timestamp(epoch_us(b::TIMESTAMPTZ))
_sum_intervals(l) AS list_reduce(list_append(l, if(list_count(l) > 0, INTERVAL 0 DAY, NULL)),
  lambda a, b: coalesce(a + b, a, b))
_shift(unit, t, local) AS make_timestamptz(epoch_us(t) - epoch_us(local) + epoch_us(date_trunc(unit, local)))
_trunc_clock(unit, t) AS pg._shift(unit, t, t::TIMESTAMP), (unit, t, z) AS pg._shift(unit, t, timezone(z, t))
_trunc_in_zone(unit, t, z) AS timezone(z, date_trunc(unit, timezone(z, t)))
_bin(step, t, origin) AS t - to_microseconds(((epoch_us(t) - epoch_us(origin)) % step + step) % step)
date_bin(step, t, origin) AS pg._bin(if(date_trunc('month', step::INTERVAL) = '0s' AND step::INTERVAL > '0s',
  epoch_us(step::INTERVAL), error('date_bin needs a positive interval without months or years')), t, origin)
date_part(unit, t) AS date_part(unit, t)::DOUBLE
_seconds(unit, t) AS microsecond(t) / if(unit ILIKE 'm%', 1e3, 1e6)
make_interval(years := 0, months := 0, weeks := 0, days := 0, hours := 0, mins := 0, secs := 0) AS
  to_months(12 * years + months) + to_days(7 * weeks + days) + to_minutes(60 * hours + mins) + to_seconds(secs)
_to_char(v, f) AS apply([v], lambda t: format(strftime(t, f), quarter(t), dayofweek(t) + 1, (dayofyear(t) + 6) // 7,
  (day(t) + 6) // 7, lower(strftime(t, '%p')), monthname(t), upper(monthname(t)), lower(monthname(t)),
  dayname(t), upper(dayname(t)), lower(dayname(t))))[1]
width_bucket(x, low, high, n) AS if(n <= 0, error('width_bucket needs a positive count'),
  if(x + low + high + n IS NULL, NULL, least(greatest(floor(n * (x::DOUBLE - low) / (high - low)), -1), n)::INT + 1))
sign(x) AS sign(x)::DOUBLE
_unless_zero(x, divisor) AS if(divisor = 0, NULL, x)
substring(s, i) AS substring(s, if(i < 1, 1, i)), (s, i, n) AS substring(left(s, if(n < 0,
  error('negative substring length not allowed'), if(i::BIGINT + n < 1, 0, i::BIGINT + n - 1))), if(i < 1, 1, i))
_match(s, pattern, n) AS regexp_extract_all(s, pattern, n)[1]
split_part(s, d, n) AS if(d = '' AND s IS NOT NULL, if(abs(n) = 1, s, ''), split_part(s, d, n))
string_to_array(s, d) AS CASE WHEN s = '' THEN [] WHEN d = '' AND s <> '' THEN [s] ELSE split(s, coalesce(d, '')) END
trim(s, c := ' ') AS trim(s, c)
ltrim(s, c := ' ') AS ltrim(s, c)
rtrim(s, c := ' ') AS rtrim(s, c)
lpad(s, n, c := ' ') AS lpad(s, n, c)
rpad(s, n, c := ' ') AS rpad(s, n, c)
upper(s) AS replace(upper(s), 'ẞ', 'ß')
initcap(s) AS array_to_string([pg.upper(w[1]) || lower(w[2:]) FOR w IN regexp_extract_all(s, '(?s)[\pL\pN]+|.')], '')
to_hex(n) AS lower(right(to_hex(n), if(typeof(n) = 'INTEGER', 8, 16)))
array_length(l, n := 1) AS nullif(array_length(l, n), 0)
array_to_string(l, d) AS if(list_count(l) = 0, '', array_to_string(l, d))
_index(i) AS if(i < 0, 0, i)`
  .trim()
  .split(/\n(?! )/);
