import { loadConfig, RingtideError } from "@ringtide/common";
import { describe, expect, it } from "vitest";

function load(clusterText: string, engineText = "", flags: Record<string, string> = {}) {
  return loadConfig({ clusterText, engineText, clusterFile: "c.properties", engineFile: "e.properties", flags });
}

function textOf(settings: Readonly<Record<string, string | number | boolean>>): string {
  return Object.entries(settings)
    .map(([key, value]) => `${key}=${value}`)
    .join("\n");
}

/** Keys that all releases have in iotdb-cluster.properties, with the values that are shipped. */
const COMMON = {
  internal_meta_port: 9003,
  internal_data_port: 40010,
  rpc_thrift_compression_enable: false,
  max_concurrent_client_num: 10000,
  cluster_name: "default",
  connection_timeout_ms: 20000,
  write_operation_timeout_ms: 30000,
  read_operation_timeout_ms: 30000,
  use_batch_in_catch_up: true,
  enable_auto_create_schema: true,
  consistency_level: "mid",
  is_use_async_applier: true,
  is_enable_raft_log_persistence: true,
  flush_raft_log_threshold: 10000,
  raft_log_buffer_size: 16777216,
};

const ON_DISK = {
  max_raft_log_index_size_in_memory: 10000,
  max_raft_log_persist_data_size_per_file: 1073741824,
  max_number_of_persist_raft_log_files: 5,
  max_persist_raft_log_number_on_disk: 1000000,
  enable_use_persist_log_on_disk_to_catch_up: false,
  max_number_of_logs_per_fetch_on_disk: 1000,
};

const FILES = {
  "0.11": {
    ...COMMON,
    cluster_rpc_ip: "127.0.0.1",
    cluster_rpc_port: 55560,
    seed_nodes: "127.0.0.1:9003:40010:55560,127.0.0.1:9005:40012:55561,127.0.0.1:9007:40014:55562",
    default_replica_num: 2,
    catch_up_timeout_ms: 60000,
    max_unsnapshoted_log_size: 134217728,
    min_num_of_logs_in_mem: 100,
    max_num_of_logs_in_mem: 1000,
    log_deletion_check_interval_second: 60,
    is_use_async_server: true,
    force_raft_log_period_in_ms: 10,
  },
  "0.12": {
    ...COMMON,
    ...ON_DISK,
    internal_ip: "127.0.0.1",
    cluster_info_public_port: 6567,
    open_server_rpc_port: false,
    seed_nodes: "127.0.0.1:9003,127.0.0.1:9005,127.0.0.1:9007",
    default_replica_num: 3,
    catch_up_timeout_ms: 300000,
    min_num_of_logs_in_mem: 1000,
    max_num_of_logs_in_mem: 2000,
    max_memory_size_for_raft_log: 536870912,
    log_deletion_check_interval_second: -1,
    is_use_async_server: false,
    max_read_log_lag: 1000,
    max_client_pernode_permember_number: 1000,
    wait_client_timeout_ms: 5000,
  },
  "0.13": {
    ...COMMON,
    ...ON_DISK,
    internal_ip: "127.0.0.1",
    cluster_info_public_port: 6567,
    open_server_rpc_port: false,
    seed_nodes: "127.0.0.1:9003,127.0.0.1:9005,127.0.0.1:9007",
    default_replica_num: 3,
    multi_raft_factor: 1,
    heartbeat_interval_ms: 1000,
    election_timeout_ms: 20000,
    catch_up_timeout_ms: 300000,
    min_num_of_logs_in_mem: 1000,
    max_num_of_logs_in_mem: 2000,
    raft_log_memory_proportion: 0.2,
    log_deletion_check_interval_second: -1,
    is_use_async_server: false,
    uncommitted_raft_log_num_for_reject_threshold: 500,
    unapplied_raft_log_num_for_reject_threshold: 500,
    max_read_log_lag: 1000,
    max_sync_log_lag: 100000,
    max_client_pernode_permember_number: 1000,
    max_idle_client_pernode_permember_number: 500,
    wait_client_timeout_ms: 5000,
  },
};

describe("iotdb-cluster.properties, with every key set", () => {
  for (const [release, settings] of Object.entries(FILES)) {
    it(`of ${release} makes a configuration`, () => {
      const { config, warnings } = load(textOf(settings));
      expect(config.clusterRpcIp).toBe("127.0.0.1");
      expect(config.seedNodes[0]).toEqual({ host: "127.0.0.1", metaPort: 9003, dataPort: 40010, clientPort: 55560 });
      expect(config.seedNodes).toHaveLength(3);
      expect(config.defaultReplicaNum).toBe(settings.default_replica_num);
      const warned = warnings.map((warning) => / (\w+) /.exec(warning)?.[1]);
      for (const key of ["is_use_async_server", "rpc_thrift_compression_enable"]) expect(warned).toContain(key);
    });
  }

  it("may have other values, which cause warnings", () => {
    const other = {
      is_use_async_server: true,
      rpc_thrift_compression_enable: true,
      log_deletion_check_interval_second: 3600,
      max_number_of_logs_per_fetch_on_disk: 50,
      enable_use_persist_log_on_disk_to_catch_up: false,
      wait_for_slow_node: false,
    };
    for (const [key, value] of Object.entries(other))
      expect(load(`${key}=${value}`).warnings, key).toEqual([
        expect.stringMatching(`^c\\.properties:1: ${key} has no effect`),
      ]);
  });

  it("has heartbeats of its own, which do not slow ours down", () => {
    expect(load("heartbeat_interval_ms=1000").config.heartbeatIntervalMs).toBe(150);
    expect(load("heartbeat_interval_ms=1000", "heartbeat_interval_ms=200").config.heartbeatIntervalMs).toBe(200);
  });
});

describe("seeds that name their meta port only", () => {
  it("get this node's other ports, shifted by the offset of their meta port", () => {
    const { config, warnings } = load(
      "internal_ip=db-2\ninternal_data_port=41000\ncluster_rpc_port=6000\nseed_nodes=db-1:9003, db-2:9003,[::1]:9013",
    );
    expect(config.clusterRpcIp).toBe("db-2");
    expect(config.seedNodes).toEqual([
      { host: "db-1", metaPort: 9003, dataPort: 41000, clientPort: 6000 },
      { host: "db-2", metaPort: 9003, dataPort: 41000, clientPort: 6000 },
      { host: "::1", metaPort: 9013, dataPort: 41010, clientPort: 6010 },
    ]);
    expect(warnings).toEqual([
      "c.properties:4: seed_nodes is read as db-1:9003:41000:6000,db-2:9003:41000:6000,[::1]:9013:41010:6010",
    ]);
  });

  it("are refused when that gives no port", () => {
    expect(() => load("seed_nodes=a:65000")).toThrow(/host:meta_port:data_port:client_port/);
    expect(() => load("internal_data_port=x\nseed_nodes=a:9003")).toThrow(/internal_data_port='x'/);
  });
});

describe("iotdb-engine.properties", () => {
  it("is refused with the lines that can be kept, by their names here", () => {
    const engine = textOf({
      rpc_address: "0.0.0.0",
      rpc_port: 6668,
      rpc_thrift_compression_enable: false,
      rpc_max_concurrent_client_num: 65535,
      wal_dir: "/log/wal",
      data_dirs: "/data/a",
      timestamp_precision: "us",
      unseq_tsfile_size: 1073741824,
      query_timeout_threshold: 90000,
      slow_query_threshold: 5000,
      concurrent_query_thread: 3,
      memtable_size_threshold: 16777216,
    });
    const error = (() => {
      try {
        load("", engine);
      } catch (thrown) {
        return thrown as RingtideError;
      }
      throw new Error("expected a failure");
    })();
    expect(error).toBeInstanceOf(RingtideError);
    expect(error.code).toBe("CONFIG_UNKNOWN_KEY");
    expect(error.message).toMatch(/^e\.properties:3: .*rpc_thrift_compression_enable.*IoTDB/);
    for (const kept of [
      "rpc_address=0.0.0.0",
      "rpc_port=6668",
      "log_dir=/log/wal",
      "data_dirs=/data/a",
      "timestamp_precision=us",
      "query_timeout_ms=90000",
      "slow_query_ms=5000",
      "max_query_concurrency=3",
      "memtable_close_bytes=16777216",
    ])
      expect(error.message).toContain(kept);
    expect(error.message).not.toContain("tsfile_size");
  });
});
