-- Follows tree.sql and a compaction. For the form of the lines, see tree.sql.

{6..8} INSERT INTO root.plant.over(timestamp, v) VALUES ($, 400$)
{21..22} INSERT INTO root.plant.over(timestamp, v) VALUES ($, 400$)
[1 2] {5..6} INSERT INTO root.fleet.truck(timestamp, speed) ALIGNED VALUES ($, 400$)
FLUSH
INSERT INTO root.plant.over(timestamp, v) VALUES (7, 5007)
FLUSH
DELETE FROM root.plant.over.v WHERE time = 2
