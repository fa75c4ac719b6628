import type { Statement } from "@ringtide/sql";

/**
 * An example of each statement. A new kind of statement does not compile before it has one here, and one in the table of
 * what it needs.
 */
export const STATEMENTS: Readonly<Record<Statement["kind"], string>> = {
  select: "SELECT s FROM root.a.d WHERE s > 0",
  selectInto: "SELECT s INTO root.a.d(copy) FROM root.a.d",
  explain: "EXPLAIN SELECT s FROM root.a.d WHERE s > 0",
  showStorageGroup: "SHOW STORAGE GROUP",
  showTimeseries: "SHOW TIMESERIES root.a",
  showDevices: "SHOW DEVICES root.a",
  showChildPaths: "SHOW CHILD PATHS root.a",
  showChildNodes: "SHOW CHILD NODES root.a",
  countTimeseries: "COUNT TIMESERIES root.a",
  countNodes: "COUNT NODES root.a LEVEL=1",
  countDevices: "COUNT DEVICES root.a",
  countStorageGroups: "COUNT STORAGE GROUP root.a",
  showTtl: "SHOW ALL TTL",
  showVersion: "SHOW VERSION",
  showDataNodes: "SHOW DATANODES",
  showQueries: "SHOW QUERY PROCESSLIST",
  showFunctions: "SHOW FUNCTIONS",
  showTriggers: "SHOW TRIGGERS",
  showContinuousQueries: "SHOW CONTINUOUS QUERIES",
  showTemplates: "SHOW SCHEMA TEMPLATES",
  insert: "INSERT INTO root.a.d(time, s) VALUES (1, 1)",
  createTimeseries: "CREATE TIMESERIES root.a.d.made WITH DATATYPE=INT32, ENCODING=PLAIN",
  createAlignedTimeseries: "CREATE ALIGNED TIMESERIES root.a.d(aligned INT32)",
  deleteTimeseries: "DELETE TIMESERIES root.a.d.made",
  deleteData: "DELETE FROM root.a.d.s WHERE time < 0",
  createStorageGroup: "SET STORAGE GROUP TO root.made",
  setTtl: "SET TTL TO root.a 3600000000",
  deleteStorageGroup: "DELETE STORAGE GROUP root.made",
  flush: "FLUSH",
  merge: "MERGE",
  clearCache: "CLEAR CACHE",
  setMode: "SET SYSTEM TO WRITABLE",
  loadConfiguration: "LOAD CONFIGURATION",
  killQuery: "KILL QUERY 999999",
  setTracing: "TRACING OFF",
  createContinuousQuery: "CREATE CQ made BEGIN SELECT count(s) INTO root.a.d(counted) FROM root.a.d GROUP BY (1d) END",
  dropContinuousQuery: "DROP CQ made",
  createUser: "CREATE USER made 'secret'",
  setPassword: "ALTER USER other SET PASSWORD 'secret'",
  dropUser: "DROP USER made",
  createRole: "CREATE ROLE made",
  dropRole: "DROP ROLE made",
  grantPrivileges: "GRANT USER other PRIVILEGES READ_TIMESERIES ON root.b",
  revokePrivileges: "REVOKE USER other PRIVILEGES READ_TIMESERIES ON root.b",
  grantRole: "GRANT staff TO other",
  revokeRole: "REVOKE staff FROM other",
  listUsers: "LIST USER",
  listRoles: "LIST ROLE",
  listPrivileges: "LIST PRIVILEGES USER other",
};

/** The same statements where they are about roles: these need other privileges. */
export const ABOUT_ROLES = [
  "GRANT ROLE staff PRIVILEGES READ_TIMESERIES ON root.b",
  "REVOKE ROLE staff PRIVILEGES READ_TIMESERIES ON root.b",
  "LIST PRIVILEGES ROLE staff",
];
