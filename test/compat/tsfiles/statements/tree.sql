-- One statement per line. The prefix "[0 1] " limits it to these major releases. The prefix "{3..9} " repeats it for
-- each number, which replaces $. WAIT waits for a background flush to finish.

SET STORAGE GROUP TO root.plant
SET STORAGE GROUP TO root.fleet
CREATE TIMESERIES root.plant.types.flag WITH DATATYPE=BOOLEAN, ENCODING=RLE
CREATE TIMESERIES root.plant.types.i32 WITH DATATYPE=INT32, ENCODING=RLE
CREATE TIMESERIES root.plant.types.i64 WITH DATATYPE=INT64, ENCODING=TS_2DIFF
CREATE TIMESERIES root.plant.types.f32 WITH DATATYPE=FLOAT, ENCODING=GORILLA
CREATE TIMESERIES root.plant.types.f64 WITH DATATYPE=DOUBLE, ENCODING=GORILLA
CREATE TIMESERIES root.plant.types.note WITH DATATYPE=TEXT, ENCODING=PLAIN
[2] CREATE ALIGNED TIMESERIES root.plant.newer(stamp TIMESTAMP, born DATE, raw BLOB, label STRING)
[1 2] CREATE ALIGNED TIMESERIES root.fleet.truck(speed INT32, fuel DOUBLE, driver TEXT, never INT64)
CREATE TIMESERIES root.plant.over.v WITH DATATYPE=INT32, ENCODING=PLAIN
CREATE TIMESERIES root.plant.again.v WITH DATATYPE=INT32, ENCODING=PLAIN
CREATE TIMESERIES root.plant.retyped.v WITH DATATYPE=INT32, ENCODING=PLAIN
CREATE TIMESERIES root.plant.retyped.dropped WITH DATATYPE=INT32, ENCODING=PLAIN
CREATE TIMESERIES root.fleet.open.v WITH DATATYPE=INT32, ENCODING=PLAIN

-- First sequence files, in two time partitions.
{1..12} INSERT INTO root.plant.types(timestamp, flag, i32, i64, f32, f64, note) VALUES ($, true, -$, 900719925474099$, $.25, -$.1, 'Grüße $')
INSERT INTO root.plant.types(timestamp, flag, i32, i64, f32, f64, note) VALUES (13, false, 2147483647, 9223372036854775807, 0.1, 1.0E300, '温度')
{1..12} INSERT INTO root.plant.over(timestamp, v) VALUES ($, 100$)
{1..12} INSERT INTO root.plant.again(timestamp, v) VALUES ($, 100$)
{1..6} INSERT INTO root.plant.retyped(timestamp, v, dropped) VALUES ($, $, $)
{1..9} INSERT INTO root.fleet.a.one(timestamp, x, y) VALUES ($, $.5, -$.5)
{1..9} INSERT INTO root.fleet.a.two(timestamp, x, y) VALUES ($, $.5, -$.5)
{1..9} INSERT INTO root.fleet.b.deep.three(timestamp, x, y) VALUES ($, $.5, -$.5)
[1 2] {1..9} INSERT INTO root.fleet.truck(timestamp, speed, fuel, driver) ALIGNED VALUES ($, $0, $.5, 'd$')
[1 2] {10..12} INSERT INTO root.fleet.truck(timestamp, speed) ALIGNED VALUES ($, $0)
[2] {1..4} INSERT INTO root.plant.newer(timestamp, stamp, born, raw, label) ALIGNED VALUES ($, 170000000000$, '2024-02-0$', X'00ff0$', 'é$')
[0] {1..6} INSERT INTO root.fleet."d.1"(timestamp, "a.b", "c,d", 123) VALUES ($, $.5, $.25, $.75)
[1 2] {1..6} INSERT INTO root.fleet.`d.1`(timestamp, `a.b`, `c,d`, `123`, `x``y z`) VALUES ($, $.5, $.25, $.75, -$.5)
{1..3} INSERT INTO root.fleet.设备(timestamp, 温度) VALUES ($, $.5)
{1..6} INSERT INTO root.plant.over(timestamp, v) VALUES (170000000000$, 100$)
[2] {1..3} INSERT INTO root.plant.over(timestamp, v) VALUES (-$, 100$)
FLUSH

-- Second sequence files.
{13..20} INSERT INTO root.plant.over(timestamp, v) VALUES ($, 100$)
[1 2] {13..15} INSERT INTO root.fleet.truck(timestamp, fuel, driver) ALIGNED VALUES ($, $.5, 'd$')
FLUSH

-- Unsequence files over them, twice. A missing column of an aligned row leaves the older value.
{5..15} INSERT INTO root.plant.over(timestamp, v) VALUES ($, 200$)
{2..4} INSERT INTO root.plant.over(timestamp, v) VALUES (170000000000$, 200$)
[1 2] {2..5} INSERT INTO root.fleet.truck(timestamp, speed) ALIGNED VALUES ($, -$)
FLUSH
{8..10} INSERT INTO root.plant.over(timestamp, v) VALUES ($, 300$)
INSERT INTO root.plant.over(timestamp, v) VALUES (1700000000003, 3003)
[1 2] {4..6} INSERT INTO root.fleet.truck(timestamp, driver) ALIGNED VALUES ($, 'late$')
FLUSH

-- Deletions in closed files.
DELETE FROM root.plant.over.v WHERE time >= 10 AND time <= 13
DELETE FROM root.plant.over.v WHERE time > 1700000000005
DELETE FROM root.plant.types.i32 WHERE time < 3
DELETE FROM root.plant.types.note WHERE time = 7
DELETE FROM root.plant.types.* WHERE time = 9
DELETE FROM root.fleet.a.*.x WHERE time >= 2 AND time <= 3
DELETE FROM root.fleet.a.two.y
[0] DELETE FROM root.fleet.b WHERE time = 8
[0] DELETE FROM root.fleet.b.* WHERE time = 1
[1 2] DELETE FROM root.fleet.b.** WHERE time = 8
[1 2] DELETE FROM root.**.y WHERE time = 5
[1 2] DELETE FROM root.fleet.a.o*.x WHERE time = 9
[1 2] DELETE FROM root.fleet.truck.fuel WHERE time >= 3 AND time <= 7
[1 2] DELETE FROM root.fleet.truck.* WHERE time = 11
[0] DELETE FROM root.fleet."d.1"."a.b" WHERE time <= 2
[0] DELETE FROM root.fleet."d.1"."c,d" WHERE time = 4
[1 2] DELETE FROM root.fleet.`d.1`.`a.b` WHERE time <= 2
[1 2] DELETE FROM root.fleet.`d.1`.`c,d` WHERE time = 4
[1 2] DELETE FROM root.fleet.`d.1`.`123` WHERE time = 5
[1 2] DELETE FROM root.fleet.`d.1`.`x``y z` WHERE time = 6
DELETE FROM root.fleet.设备.温度 WHERE time = 2

-- Rows in a deleted range, before the next flush and after it.
DELETE FROM root.plant.again.v WHERE time >= 3 AND time <= 9
{4..5} INSERT INTO root.plant.again(timestamp, v) VALUES ($, 200$)
FLUSH
INSERT INTO root.plant.again(timestamp, v) VALUES (7, 3007)
FLUSH

-- One deleted series is recreated with another type; another stays deleted. 1.0 needs a ConfigNode for this.
[0 2] DELETE TIMESERIES root.plant.retyped.v
[0 2] DELETE TIMESERIES root.plant.retyped.dropped
[0 2] CREATE TIMESERIES root.plant.retyped.v WITH DATATYPE=TEXT, ENCODING=PLAIN
[0 2] {5..8} INSERT INTO root.plant.retyped(timestamp, v) VALUES ($, 'text $')
FLUSH

-- Deletions in open files. The servers flush a chunk of more than 50 points automatically, and releases before 2
-- keep the file open afterward. So one file has chunks in the deleted range from both before and after a deletion.
{1..60} INSERT INTO root.fleet.open(timestamp, v) VALUES ($, 100$)
WAIT
DELETE FROM root.fleet.open.v WHERE time >= 45 AND time <= 70
{65..68} INSERT INTO root.fleet.open(timestamp, v) VALUES ($, 200$)
FLUSH
{1..55} INSERT INTO root.fleet.open(timestamp, v) VALUES ($, 300$)
WAIT
DELETE FROM root.fleet.open.v WHERE time >= 10 AND time <= 20
{14..16} INSERT INTO root.fleet.open(timestamp, v) VALUES ($, 400$)
INSERT INTO root.fleet.open(timestamp, v) VALUES (30, 40030)
FLUSH
