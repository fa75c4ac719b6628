/**
 * Test files that CI leaves out to stay within its time. Their tiers and `npm run test:full` still run them.
 * Model tests and the simulator do not belong here: shorten those instead.
 */
export const NOT_IN_CI: readonly string[] = [
  // CI upgrades from the oldest and the newest release, and opens the directories and backups of all.
  "test/upgrade/rolling/{c8c11993,7e4ced9c,24583581}.test.ts",
  // This needs a cluster of its own, with several groups per node.
  "test/upgrade/batched-reads.test.ts",
  // This needs six nodes. CI compares the same kinds of queries with the model instead.
  "test/upgrade/same-results.test.ts",
  // CI runs the statements of the page on SQL, in programs.test.ts.
  "test/upgrade/manuals.test.ts",
  // These cover single features during an upgrade.
  "test/upgrade/{archives,compression,disks,encodings,into-fleets,into-wildcards,large-last,replica-marks}.test.ts",
  "test/upgrade/{console,fence,leader-sites,placement,resumed-reads,series,size-splits,sync-changes}.test.ts",

  // These start many programs, several clusters or a browser, or write much data.
  "test/e2e/access/{credentials,exports,first-password,root-password,senders,tls-scripts}.test.ts",
  "test/e2e/alerts/receivers-file.test.ts",
  "test/e2e/backup/{backup,carried-properties}.test.ts",
  "test/e2e/client/{bad-input,unread-results}.test.ts",
  "test/e2e/console/{access,dashboards,deletions,explorer,login,outages,pages,plot,reports,sites}.test.ts",
  "test/e2e/console/{signals,sql-deletion,sql-editor,sql-outage,sql-results,tree}.test.ts",
  "test/e2e/console/{alerts,watch-a-plant}.test.ts",
  "test/e2e/continuous/tag-sets.test.ts",
  "test/e2e/export/{programs,to-directory}.test.ts",
  "test/e2e/http/{live,workbook}.test.ts",
  "test/e2e/influxql/{deletions,limits,moving}.test.ts",
  "test/e2e/import-influxdb/{access,interrupted,losses}.test.ts",
  "test/e2e/iotdb/{iotdb-door,iotdb-manuals,iotdb-upkeep,moving-from-iotdb,undo}.test.ts",
  "test/e2e/operations/{add-and-remove-scripts,container-health,disks,full-log-disk,nodetool,series-limit,usage}.test.ts",
  "test/e2e/operations/monitoring/{moved-replicas,waiting}.test.ts",
  "test/e2e/sql/{last-names,many-queries,select-into,sql-limits}.test.ts",
  "test/e2e/sync/{changes,copies,encrypted,large-items,mutual,nodetool}.test.ts",
  "test/e2e/sync/{sync-client,three-clusters,two-clusters,waiting-centre}.test.ts",
  "test/e2e/tables/{catalog,command,containment,protocol,scans,schema}.test.ts",
  "test/e2e/tables/pushdown/pushdown.test.ts",
  "test/e2e/test-runs/interrupted.test.ts",
  "test/e2e/tools/{csv,csv-export,csv-from-influxdb,expired-rows,help,host-flag,load-tsfile,node-choice}.test.ts",
  "test/e2e/tools/{programs,quickstart,shell,signals,text-stays-text}.test.ts",
  "packages/cli/test/local-cluster.e2e.test.ts",
  "packages/session/test/into-fleets.long.test.ts",
  "packages/tables/test/logins.e2e.test.ts",
  "packages/tables/test/engine/values.long.test.ts",
  "packages/testkit/test/{seed-pool,sim-command}.e2e.test.ts",

  // These are long examples on simulated nodes. CI runs a simulator mode for each of their subjects.
  "packages/testkit/test/alert-rules.long.test.ts",
  "packages/backup/test/backup-faults.long.test.ts",
  "packages/cluster/test/repair/{comparison,jobs,replacing,scrub,state-repair}.long.test.ts",
  "packages/export/test/{archive,export-faults,export-reports,export-tasks}.long.test.ts",
  "packages/sync-client/test/{deletions,faults}.long.test.ts",
  "packages/testkit/test/{continuous-cases,continuous-queries,series-expiry,size-splits,trash-space}.long.test.ts",
];
