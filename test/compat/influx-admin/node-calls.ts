/** Makes the administrative calls of node-influx, and prints their results. It runs where that package is installed. */
export const NODE_CALLS = `
import { InfluxDB } from "influx";
const client = new InfluxDB({ host: "127.0.0.1", port: Number(process.argv[1]), database: "js" });
const print = (value) => console.log(JSON.stringify(value));
const users = async () => (await client.getUsers()).filter(({ user }) => user !== "root");

await client.createDatabase("js");
print(await client.getDatabaseNames());
await client.createRetentionPolicy("7d", { duration: "7d", replication: 1, isDefault: true });
await client.createRetentionPolicy("year", { duration: "52w", replication: 1 });
print(await client.createRetentionPolicy("year", { duration: "1d", replication: 1 }).catch(String));
await client.alterRetentionPolicy("year", { duration: "30d", replication: 2 });
print(await client.showRetentionPolicies());

for (const name of ["cpu", "mem"])
  await client.writeMeasurement(name, ["a", "b"].map((host) => ({ tags: { host }, fields: { v: 1.5 } })));
print(await client.query("SELECT sum(v) FROM cpu", { retentionPolicy: "7d" }));
await client.dropSeries({ measurement: (m) => m.name("cpu"), where: (e) => e.tag("host").equals.value("a") });
print(await client.getSeries());
await client.dropMeasurement("mem");
print(await client.getMeasurements());

await client.createContinuousQuery("hourly", "SELECT mean(v) INTO year.cpu FROM cpu GROUP BY time(1h)", "js", "RESAMPLE FOR 2h");
print(await client.showContinousQueries());
await client.dropContinuousQuery("hourly");
print(await client.showContinousQueries());

await client.createUser("bob", "a long password", true);
print(await users());
await client.setPassword("bob", "another long password");
await client.revokeAdminPrivilege("bob");
await client.grantPrivilege("bob", "WRITE");
print([await users(), await client.query("SHOW GRANTS FOR bob")]);
await client.revokePrivilege("bob", "WRITE");
await client.grantAdminPrivilege("bob");
await client.dropUser("bob");
print(await users());

await client.dropRetentionPolicy("year");
print(await client.showRetentionPolicies());
await client.dropDatabase("js");
print(await client.getDatabaseNames());
`;
