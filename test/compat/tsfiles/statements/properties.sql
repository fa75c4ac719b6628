-- Aliases, tags and attributes, and changes to them. For the form of the lines, see tree.sql.

SET STORAGE GROUP TO root.plant
SET STORAGE GROUP TO root.gone
CREATE TIMESERIES root.plant.pump.speed(rpm) WITH DATATYPE=INT32, ENCODING=RLE TAGS(hall=seven, unit=perMinute) ATTRIBUTES(maker=x)
CREATE TIMESERIES root.plant.pump.heat(old) WITH DATATYPE=DOUBLE, ENCODING=GORILLA, MAX_POINT_NUMBER=3 TAGS(dropped=yes, unit=K)
CREATE TIMESERIES root.plant.pump.late WITH DATATYPE=TEXT, ENCODING=PLAIN
CREATE TIMESERIES root.plant.pump.plain WITH DATATYPE=BOOLEAN, ENCODING=RLE
CREATE TIMESERIES root.plant.pump.empty(never) WITH DATATYPE=INT64, ENCODING=RLE
CREATE TIMESERIES root.plant.again.v(first1) WITH DATATYPE=INT32, ENCODING=RLE TAGS(life=first1)
CREATE TIMESERIES root.gone.d.v(lost) WITH DATATYPE=INT32, ENCODING=RLE TAGS(life=over1)
[2] CREATE ALIGNED TIMESERIES root.plant.truck(born(birthday) DATE TAGS(kind=day1), raw BLOB)
ALTER TIMESERIES root.plant.pump.heat UPSERT ALIAS=temperature TAGS(unit=C)
ALTER TIMESERIES root.plant.pump.heat DROP dropped
ALTER TIMESERIES root.plant.pump.late ADD ATTRIBUTES note=温度
DELETE TIMESERIES root.plant.again.v
DELETE STORAGE GROUP root.gone
INSERT INTO root.plant.pump(timestamp, speed, heat, late, plain) VALUES (1, 1480, 20.5, 'a', true)
INSERT INTO root.plant.again(timestamp, v) VALUES (1, 1.5)
INSERT INTO root.gone.d(timestamp, v) VALUES (1, 1.5)
[2] INSERT INTO root.plant.truck(timestamp, born, raw) ALIGNED VALUES (1, '2024-02-29', X'CAFE')
FLUSH
