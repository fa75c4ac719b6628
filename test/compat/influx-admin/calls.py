"""Makes the administrative calls of influxdb-python, and prints their results."""

import sys

from influxdb import InfluxDBClient
from influxdb.exceptions import InfluxDBClientError

client = InfluxDBClient("127.0.0.1", int(sys.argv[1]), database="py")


def refused(call, *args):
    try:
        call(*args)
    except InfluxDBClientError as error:
        print(error)
    else:
        raise AssertionError(f"{call.__name__} was accepted")


def users():
    return [user for user in client.get_list_users() if user["user"] != "root"]


client.create_database("py")
client.create_database("py")
print(client.get_list_database())
client.create_retention_policy("two weeks", "2w", 1, default=True)
client.create_retention_policy("year", "52w", 3, shard_duration="4w")
refused(client.create_retention_policy, "year", "1d", 1)
refused(client.alter_retention_policy, "absent", "py", "1d")
client.alter_retention_policy("year", duration="INF", replication=2, shard_duration="2w")
print(client.get_list_retention_policies())

client.write_points(["cpu,host=a v=1.5", "cpu,host=b v=2.5", "mem,host=a v=3.5"], protocol="line")
# This client gets JSON from Ringtide, as it did from 0.4.0, so it reads 4 where InfluxDB's MessagePack has 4.0.
print([float(row["sum"]) for row in client.query('SELECT sum(v) FROM "two weeks".cpu').get_points()])
client.delete_series(measurement="cpu", tags={"host": "a"})
print(client.get_list_series())
client.drop_measurement("mem")
print(client.get_list_measurements())

select = "SELECT mean(v) INTO year.cpu FROM cpu GROUP BY time(1h), *"
client.create_continuous_query("hourly", select, resample_opts="EVERY 1h FOR 2h")
print(client.get_list_continuous_queries())
client.drop_continuous_query("hourly")
print(client.get_list_continuous_queries())

client.create_user("ann", "it's a long password")
client.set_user_password("ann", "another long password")
client.grant_privilege("all", "py", "ann")
client.revoke_privilege("write", "py", "ann")
print(client.get_list_privileges("ann"))
client.grant_admin_privileges("ann")
print(users())
client.revoke_admin_privileges("ann")
print(users(), client.get_list_privileges("ann"))
client.drop_user("ann")
refused(client.drop_user, "ann")

client.drop_retention_policy("year")
print(client.get_list_retention_policies())
client.drop_database("py")
print(client.get_list_database())
