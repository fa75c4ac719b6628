export interface SlowTests {
  /** A pattern of test files. */
  readonly files: string;
  /** What they test: names of packages, or of folders at the top of the repository. */
  readonly packages: readonly string[];
}

/**
 * Test files that CI runs only if they or their packages have changed (`npm run test:changed`). Their tiers and
 * `npm run test:full` always run them. Model tests and the simulator do not belong here: shorten those instead.
 */
export const SLOW_TESTS: readonly SlowTests[] = [
  // CI always upgrades from the previous release, and opens the directories and backups of all.
  { files: "test/upgrade/same-results.test.ts", packages: ["query"] },
  { files: "test/upgrade/manuals.test.ts", packages: ["sql", "session"] },
  {
    files: "test/upgrade/{addresses,disks,joins,minimum-version,replacement,stored-clusters,trusted-time}.test.ts",
    packages: ["cluster", "raft"],
  },
  { files: "test/upgrade/closing.test.ts", packages: ["cluster", "rpc"] },
  { files: "test/upgrade/{sync-changes,synced-target}.test.ts", packages: ["rpc", "sync-client", "sync-server"] },
  { files: "test/upgrade/csv-imports.test.ts", packages: ["bulk"] },
  { files: "test/upgrade/console.test.ts", packages: ["server"] },
  { files: "test/upgrade/operator-commands.test.ts", packages: ["proto", "server"] },
  { files: "test/upgrade/{client-failover,programs}.test.ts", packages: ["client", "proto", "sql", "cli", "sbin"] },
  { files: "test/upgrade/installation.test.ts", packages: ["cli", "bin", "sbin", "scripts"] },
  { files: "test/upgrade/long-texts.test.ts", packages: ["engine", "tsfile"] },
  { files: "test/upgrade/{old-programs,site-objects}.test.ts", packages: ["cluster", "ingest", "sync-client"] },
  { files: "test/upgrade/tables.test.ts", packages: ["tables"] },

  // These start many programs, several clusters or a browser, or write much data.
  {
    files: "test/e2e/access/{closing,credentials,exports,first-password,root-password,senders,tls,tls-scripts}.test.ts",
    packages: ["session", "program", "rpc", "certs"],
  },
  { files: "test/e2e/access/iotdb-clients.test.ts", packages: ["iotdb", "session"] },
  { files: "test/e2e/access/secret.test.ts", packages: ["cli", "cluster", "rpc"] },
  { files: "test/e2e/prometheus/programs.test.ts", packages: ["ingest", "influxql", "http"] },
  { files: "test/e2e/prometheus/memory.test.ts", packages: ["ingest", "influxql", "http", "proto", "common"] },
  { files: "test/e2e/sync/many-sites.test.ts", packages: ["influxql", "sync-client", "sync-server"] },
  { files: "test/e2e/access/certificate-expiry.test.ts", packages: ["rpc", "certs", "server"] },
  { files: "test/e2e/operations/open-file-limit.test.ts", packages: ["rpc", "http", "cluster", "server"] },
  { files: "packages/testkit/test/alert-blind-spots.long.test.ts", packages: ["session"] },
  { files: "packages/testkit/test/alert-{delivery,events}.long.test.ts", packages: ["session"] },
  { files: "test/e2e/alerts/add-receiver.test.ts", packages: ["cli", "common", "server", "session"] },
  { files: "test/e2e/alerts/receivers-file.test.ts", packages: ["server", "session"] },
  { files: "test/e2e/backup/{backup,carried-properties}.test.ts", packages: ["backup", "object-store", "bulk"] },
  { files: "test/e2e/client/{bad-input,unread-results}.test.ts", packages: ["client", "rpc", "server"] },
  {
    files:
      "test/e2e/console/{access,alerts,charts,dashboards,deletions,login,outages,remote,reports,sites,watch-a-plant}.test.ts",
    packages: ["console", "server"],
  },
  { files: "test/e2e/console/{import,import-failure}.test.ts", packages: ["bulk", "console", "server"] },
  {
    files: "test/e2e/console/{explorer,pages,plot,signals,sql-deletion,sql-editor,sql-outage,sql-results,tree}.test.ts",
    packages: ["console"],
  },
  {
    files: "test/e2e/console/{any-node,connect-counts,explorer-views,panels}.test.ts",
    packages: ["console", "server"],
  },
  { files: "test/e2e/continuous/tag-sets.test.ts", packages: ["session", "query"] },
  { files: "test/e2e/export/{programs,to-directory}.test.ts", packages: ["export", "delta", "parquet"] },
  { files: "test/e2e/http/params-memory.test.ts", packages: ["common", "http", "server"] },
  { files: "test/e2e/lines/names.test.ts", packages: ["ingest", "sql"] },
  { files: "test/e2e/mqtt/mosquitto.test.ts", packages: ["ingest"] },
  { files: "test/e2e/mqtt/sparkplug-memory.test.ts", packages: ["ingest", "proto"] },
  { files: "test/e2e/python/python.test.ts", packages: ["server", "docs"] },
  { files: "test/e2e/http/live.test.ts", packages: ["http", "server"] },
  { files: "test/e2e/influxql/{deletions,into,limits,moving}.test.ts", packages: ["influxql", "ingest"] },
  { files: "test/e2e/influxql/policy-coverage.test.ts", packages: ["influxql", "session", "sync-client", "cli"] },
  { files: "test/e2e/import-influxdb/{access,interrupted,losses,versions}.test.ts", packages: ["bulk"] },
  {
    files: "test/e2e/iotdb/{iotdb-endpoint,iotdb-manuals,iotdb-admin,moving-from-iotdb,undo}.test.ts",
    packages: ["iotdb", "iotdb-files", "thrift"],
  },
  {
    files: "test/e2e/operations/{add-and-remove-scripts,container-health,health,nodetool,usage}.test.ts",
    packages: ["nodetool", "server", "sbin"],
  },
  {
    files: "test/e2e/operations/{disks,full-log-disk,series-limit}.test.ts",
    packages: ["cluster", "engine", "raftlog"],
  },
  {
    files: "test/e2e/operations/{busy-ports,restart-after-all-died,unmounted-disk}.test.ts",
    packages: ["cli", "cluster", "rpc", "server"],
  },
  { files: "test/e2e/operations/monitoring/{moved-replicas,waiting}.test.ts", packages: ["server", "cluster"] },
  {
    files: "test/e2e/sql/{hints,last-names,many-queries,select-into,series-properties,sql-limits}.test.ts",
    packages: ["sql", "query", "session"],
  },
  {
    files: "test/e2e/sync/{changes,copies,encrypted,large-items,mutual,nodetool,proxy}.test.ts",
    packages: ["sync-client", "sync-server"],
  },
  {
    files: "test/e2e/sync/{sync-client,three-clusters,two-clusters,waiting-target}.test.ts",
    packages: ["sync-client", "sync-server"],
  },
  {
    files: "test/e2e/tables/{catalog,command,containment,protocol,pushdown/pushdown,scans,schema,tools}.test.ts",
    packages: ["tables"],
  },
  { files: "test/e2e/test-runs/interrupted.test.ts", packages: ["testkit"] },
  {
    files: "test/e2e/tools/{csv,csv-export,csv-from-influxdb,expired-rows,load-tsfile,text-stays-text}.test.ts",
    packages: ["bulk", "iotdb-files"],
  },
  {
    files: "test/e2e/tools/{help,host-flag,node-choice,programs,quickstart,shell,signals}.test.ts",
    packages: ["cli", "program", "shell", "bin", "sbin"],
  },
  { files: "packages/bulk/test/{overwrites,several-tables,workbooks}.e2e.test.ts", packages: ["bulk"] },
  { files: "packages/cli/test/{local-cluster,local-cluster-removal}.e2e.test.ts", packages: ["cli"] },
  { files: "packages/engine/test/long-texts.long.test.ts", packages: ["engine", "tsfile"] },
  { files: "packages/query/test/{meter-properties,meters}.long.test.ts", packages: ["query"] },
  { files: "packages/tsfile/test/salvage-packs.long.test.ts", packages: ["tsfile"] },
  { files: "packages/session/test/composition/matrix.long.test.ts", packages: ["sql", "query", "session"] },
  { files: "packages/session/test/into-{fleets,keys}.long.test.ts", packages: ["session", "query"] },
  { files: "packages/tables/test/{logins.e2e,schema.e2e,engine/values.long}.test.ts", packages: ["tables"] },
  { files: "packages/testkit/test/{seed-pool,sim-command}.e2e.test.ts", packages: ["testkit"] },

  // These are long examples on simulated nodes. CI always runs a simulator mode for each of their subjects.
  { files: "packages/backup/test/{backup-faults,restore}.long.test.ts", packages: ["backup"] },
  { files: "packages/cluster/test/nodes/{secret-rotation,slow-snapshots}.long.test.ts", packages: ["cluster"] },
  { files: "packages/server/test/health.long.test.ts", packages: ["server", "cluster"] },
  {
    files: "packages/testkit/test/{blocked-ports,boot-clock,older-copy,sparse-heartbeats}.long.test.ts",
    packages: ["cluster", "raft"],
  },
  {
    files: "packages/testkit/test/{client-failover,resumed-reads}.long.test.ts",
    packages: ["client", "cluster", "query"],
  },
  {
    files: "packages/cluster/test/repair/{comparison,jobs,replacing,scrub,state-repair}.long.test.ts",
    packages: ["cluster", "engine", "tsfile"],
  },
  {
    files: "packages/export/test/{archive,export-faults,export-reports,export-tasks}.long.test.ts",
    packages: ["export"],
  },
  { files: "packages/sync-client/test/{deletions,faults}.long.test.ts", packages: ["sync-client", "sync-server"] },
  {
    files:
      "packages/testkit/test/{alert-for,alert-management,alert-rules,continuous-cases,continuous-held,continuous-meters,continuous-queries,continuous-repair,continuous-solar}.long.test.ts",
    packages: ["session"],
  },
  {
    files:
      "packages/testkit/test/{full-disk,full-target,lost-files,purge,series-expiry,size-splits,trash-space}.long.test.ts",
    packages: ["cluster", "engine"],
  },
];

/** What `TESTS=ci` leaves out. */
export const NOT_IN_CI: readonly string[] = SLOW_TESTS.map(({ files }) => files);
