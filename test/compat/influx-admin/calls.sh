# Runs administrative statements in the influx shell, and prints their output and exit codes.
port=${1:?the port of the server is required}
while read -r statement; do
  influx -host 127.0.0.1 -port "$port" -database sh -execute "$statement" </dev/null 2>&1
  echo "$? $statement"
done <<'END'
CREATE DATABASE sh WITH DURATION 3d REPLICATION 1 SHARD DURATION 1h NAME raw
CREATE DATABASE sh WITH DURATION 4d
SHOW DATABASES
CREATE RETENTION POLICY forever ON sh DURATION INF REPLICATION 1
INSERT cpu,host=a v=1
INSERT INTO forever cpu,host=b v=2 1000000000
SELECT sum(v) FROM cpu
ALTER RETENTION POLICY forever ON sh DEFAULT
SHOW RETENTION POLICIES
SELECT * INTO copy FROM cpu GROUP BY *
SELECT * FROM copy
DELETE FROM cpu WHERE time < '2000-01-01'
SHOW SERIES
DROP SERIES WHERE host = 'a'
DROP MEASUREMENT copy
SHOW MEASUREMENTS
CREATE CONTINUOUS QUERY hourly ON sh BEGIN SELECT mean(*) INTO forever.:MEASUREMENT FROM raw./.*/ GROUP BY time(1h), * END
SHOW CONTINUOUS QUERIES
DROP CONTINUOUS QUERY hourly ON sh
CREATE USER di WITH PASSWORD 'a long password'
GRANT ALL ON sh TO di
SHOW GRANTS FOR di
DROP USER di
DROP RETENTION POLICY raw ON sh; DROP RETENTION POLICY forever ON sh
SHOW RETENTION POLICIES
DROP DATABASE sh
SHOW DATABASES
END
