import { type Script, VITEST } from "../../scripts/named-programs.ts";

export const ROBUSTNESS: Script = {
  usage: "Usage: npm run robustness -- [NAME] [FLAGS]\n\nNAME --help lists the flags of a program.",
  programs: {
    mixed: {
      file: "test/robustness/mixed.ts",
      description: "mixed faults, with a check of the clients' history; the default",
    },
    kill: { file: "test/robustness/kill.ts", description: "repeated kill -9 and restart of a node under load" },
    leader: {
      file: "test/robustness/leader.ts",
      description: "time until another node leads, for each kind of leader failure",
    },
    failover: {
      file: "test/robustness/failover.ts",
      description: "write stalls of every protocol during lasting network and disk faults, compared with etcd",
    },
    rows: {
      file: "test/robustness/rows.ts",
      description: "single rows through the client library's writer while nodes are killed",
    },
    protocols: {
      file: "test/robustness/protocols.ts",
      description: "line protocol and MQTT while nodes are killed, groups split and disks are full",
    },
    changing: { file: "test/robustness/changing-cluster.ts", description: "kill -9 while a node joins or leaves" },
    busy: {
      file: "test/robustness/busy-cluster.ts",
      description: "write stalls while nodes join and leave on a busy machine",
    },
    damage: {
      file: "test/robustness/damage.ts",
      description: "detection and repair of each kind of damage to a data directory",
    },
    sync: {
      file: "test/robustness/sync.ts",
      description: "sync between two clusters while nodes, sync clients and the network fail",
    },
    export: {
      file: "test/robustness/export.ts",
      description: "export while its programs, nodes and the destination are killed",
    },
    commits: {
      file: "test/robustness/export-commits.ts",
      description: "many small commits to an exported table, read by DuckDB, pandas and Spark",
    },
    backup: {
      file: "test/robustness/backup.ts",
      description: "backup and restore while programs, nodes and the store are killed",
    },
    soak: {
      file: "test/robustness/soak.ts",
      description: "all features at once on five nodes under faults, for an hour, compared with a model",
    },
    into: {
      file: VITEST,
      args: ["run", "--project", "faults", "test/robustness/select-into.test.ts"],
      env: { TESTS: "full" },
      description: "kill -9 at 50 points of a SELECT INTO; takes the flags of vitest",
    },
  },
};
