-- Runs with compaction on. 0.12 compacts when a file is closed; later releases compact on a timer.

[0] WAIT
[0] INSERT INTO root.plant.again(timestamp, v) VALUES (20, 20)
[0] INSERT INTO root.fleet.open(timestamp, v) VALUES (100, 100)
[0] FLUSH
[0] WAIT
[0] MERGE
