-- The table model. For the form of the lines, see tree.sql.

CREATE DATABASE works
CREATE DATABASE depot
USE depot
CREATE TABLE meters(site STRING TAG, level INT32 FIELD)
{1..3} INSERT INTO meters(time, site, level) VALUES ($, 'north', -$)
USE works
CREATE TABLE meters(site STRING TAG, unit STRING TAG, model STRING ATTRIBUTE, level INT32 FIELD, power DOUBLE FIELD, old INT64 FIELD)
CREATE TABLE kinds(id STRING TAG, flag BOOLEAN FIELD, i32 INT32 FIELD, i64 INT64 FIELD, f32 FLOAT FIELD, f64 DOUBLE FIELD, note TEXT FIELD, stamp TIMESTAMP FIELD, born DATE FIELD, raw BLOB FIELD, label STRING FIELD)
CREATE TABLE gone(id STRING TAG, v INT32 FIELD)
CREATE TABLE reborn(id STRING TAG, v INT32 FIELD)
{1..9} INSERT INTO meters(time, site, unit, model, level, power, old) VALUES ($, 'north', 'm1', 'A', 100$, $.5, $)
{1..9} INSERT INTO meters(time, site, unit, level, power, old) VALUES ($, 'north', 'v1.2 beta', 100$, $.5, $)
{1..9} INSERT INTO meters(time, site, level, old) VALUES ($, 'south', 100$, $)
{1..9} INSERT INTO meters(time, unit, power) VALUES ($, 'm1', $.5)
{1..9} INSERT INTO meters(time, site, unit, level) VALUES ($, 'west', 'm2', 100$)
{1..3} INSERT INTO meters(time, site, unit, level) VALUES (170000000000$, 'north', 'm1', 100$)
{1..4} INSERT INTO kinds(time, id, flag, i32, i64, f32, f64, note, stamp, born, raw, label) VALUES ($, '温度', true, -$, 900719925474099$, $.25, -$.1, 'Grüße $', 170000000000$, '2024-02-0$', X'00ff0$', 'é$')
{1..3} INSERT INTO gone(time, id, v) VALUES ($, 'a', $)
{1..3} INSERT INTO reborn(time, id, v) VALUES ($, 'a', $)
FLUSH
{2..6} INSERT INTO meters(time, site, unit, level) VALUES ($, 'north', 'm1', 200$)
FLUSH
INSERT INTO meters(time, site, unit, level) VALUES (3, 'north', 'm1', 3003)
FLUSH

DELETE FROM meters WHERE time >= 5 AND time <= 6
DELETE FROM meters WHERE site = 'west'
DELETE FROM meters WHERE site = 'north' AND unit = 'v1.2 beta' AND time < 3
DELETE FROM meters WHERE unit = 'm1' AND time = 9
DELETE FROM meters WHERE unit IS NULL AND time = 8
DELETE FROM meters WHERE site IS NULL AND time = 1
DELETE FROM meters WHERE (site = 'south' AND time = 2) OR (unit = 'm1' AND time = 7)
ALTER TABLE meters DROP COLUMN old
DROP TABLE gone
DROP TABLE reborn
CREATE TABLE reborn(id STRING TAG, v TEXT FIELD)
{3..4} INSERT INTO reborn(time, id, v) VALUES ($, 'a', 'text $')
INSERT INTO meters(time, site, unit, level) VALUES (5, 'west', 'm2', 4005)
FLUSH
