-- Prints PostgreSQL's text and binary forms of values. To record them: psql -XAtqf values.sql > values.jsonl
SET TimeZone = 'America/St_Johns';
SELECT format(
  $$SELECT json_build_array(%L, %s, json_agg(json_build_array(format('%%s', v), encode(%s(v), 'hex'))))
    FROM (SELECT s::%s FROM unnest(string_to_array(%L, '|')) s) t(v)$$, name, oid, typsend, name, inputs)
FROM (VALUES
  ('bool', 't|f'),
  ('int2', '-32768|32767'),
  ('int4', '-2147483648|0|2147483647'),
  ('int8', '-9223372036854775808|9223372036854775807'),
  ('float4', '0.1|-0|123456.7|1e6|1234567|1e-4|1e-5|3.4028235e38|1e-45|NaN|-Infinity'),
  ('float8', '0.30000000000000004|-0|123456789012345|1e15|1e-4|1.5e-5|1e300|5e-324|NaN|Infinity'),
  ('numeric', '0.00|0.5|-0.00001|1.50|10000.0|-12345678901234567890.123456789|0|120000|NaN'),
  ('text', '|it''s \ "é" 😀|twelve bytes|thirteen byte'),
  ('json', '{"a": [1, null]}'),
  ('date', '1969-12-31|2024-02-29|0001-01-01|0001-12-31 BC|300000-03-01|infinity|-infinity'),
  ('time', '00:00|12:34:56.000001|24:00'),
  ('timestamp', '1969-12-31 23:59:59.999999|0044-03-15 12:00 BC|290000-01-01|infinity|-infinity'),
  ('timestamptz', '2024-11-03 04:29:59.5Z|2024-11-03 04:30Z|2024-03-10 05:30Z|1800-01-01Z|2100-07-01Z|infinity'),
  ('interval', '0|1 year 2 mons 1 day 04:05:06.7|-1 day|-14 mons 3 days -1 s|-1 day 1 h|1000 h|-1 us'),
  ('int4[]', '{}|{1,NULL,-3}'),
  ('float8[]', '{1e20,NaN}'),
  ('text[]', '{a,"b c","","NULL",NULL,"\"\\","{,}"}'),
  ('timestamptz[]', '{"2024-01-01Z"}')
) cases(name, inputs) JOIN pg_type ON oid = name::regtype ORDER BY name \gexec
