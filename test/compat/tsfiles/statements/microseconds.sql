-- For timestamp_precision=us. For the form of the lines, see tree.sql.

SET STORAGE GROUP TO root.fine
CREATE TIMESERIES root.fine.d.v WITH DATATYPE=INT32, ENCODING=PLAIN
{1..9} INSERT INTO root.fine.d(timestamp, v) VALUES (170000000000000$, $)
{1..3} INSERT INTO root.fine.d(timestamp, v) VALUES (170000000$000000, 100$)
FLUSH
DELETE FROM root.fine.d.v WHERE time >= 1700000000000003 AND time <= 1700000000000004
