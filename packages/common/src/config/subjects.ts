import type { CLUSTER_KEYS } from "./cluster-keys.ts";
import type { ENGINE_KEYS } from "./engine-keys.ts";

/** A section of docs/configuration.md. */
export interface Subject {
  readonly title: string;
  readonly introduction?: string;
  readonly keys: readonly (keyof typeof CLUSTER_KEYS | keyof typeof ENGINE_KEYS)[];
}

/** Every key of a node that has an effect belongs to one subject. test/rules checks that the manual has them all. */
export const SUBJECTS: readonly Subject[] = [
  {
    title: "Essential keys",
    introduction:
      "Review these twelve keys before you start a cluster. On an untrusted network, also set those for [security](#security).",
    keys: [
      "cluster_name",
      "cluster_rpc_ip",
      "seed_nodes",
      "default_replica_num",
      "location",
      "tls",
      "data_dirs",
      "memory_budget_bytes",
      "timestamp_precision",
      "time_zone",
      "influx_port",
      "mqtt_port",
    ],
  },
  {
    title: "Addresses and ports",
    introduction: "Nodes on one machine need different [ports](operations.md#ports).",
    keys: [
      "cluster_rpc_port",
      "internal_meta_port",
      "internal_data_port",
      "max_concurrent_client_num",
      "connection_timeout_ms",
      "rpc_compression_enable",
      "bind_address",
      "http_port",
      "rpc_port",
      "rpc_address",
      "rpc_redirect_enable",
      "is_sync_enable",
      "sync_server_port",
    ],
  },
  {
    title: "Security",
    introduction:
      "An [allowlist](security.md#restrict-ports-to-networks) has networks and addresses, such as `10.0.0.0/8,192.168.1.7`.",
    keys: [
      "tls_certificate",
      "tls_key",
      "tls_authorities",
      "internal_allow",
      "cluster_rpc_allow",
      "rpc_allow",
      "http_allow",
      "influx_allow",
      "mqtt_allow",
      "audit_log",
      "ip_white_list",
      "internal_secret",
      "internal_secret_file",
      "needs_password",
      "http_origins",
    ],
  },
  {
    title: "Writes, queries and sessions",
    keys: [
      "enable_auto_create_schema",
      "consistency_level",
      "write_operation_timeout_ms",
      "read_operation_timeout_ms",
      "max_sessions_per_user",
      "max_statements_per_user",
      "max_insert_bytes_per_user",
      "allow_times_after_9999",
      "commit_delay_ms",
      "insert_window_requests",
      "insert_window_bytes",
      "query_timeout_ms",
      "slow_query_ms",
      "max_query_concurrency",
      "session_timeout_ms",
      "lease_reads",
    ],
  },
  {
    title: "Memory and threads",
    introduction:
      "See [how the budget is divided](operations.md#memory-and-overload), and [how many threads a node starts](threads.md).",
    keys: [
      "memtable_memory_percent",
      "cache_memory_percent",
      "query_memory_percent",
      "query_memory_bytes",
      "max_series",
      "query_threads",
      "write_threads",
      "compaction_threads",
    ],
  },
  {
    title: "Storage and retention",
    keys: [
      "default_ttl",
      "expiry_interval_ms",
      "undo_hours",
      "disk_low_water_bytes",
      "disk_reserve_bytes",
      "memtable_close_bytes",
      "log_close_bytes",
      "compaction_files",
      "compaction_max_bytes",
      "compaction_bytes_per_second",
      "scrub_days",
    ],
  },
  {
    title: "Data placement",
    keys: [
      "weight",
      "dead_node_after_ms",
      "multi_raft_factor",
      "min_groups_per_node",
      "group_split_bytes",
      "slot_count",
      "slot_salt",
      "slot_strategy",
      "partition_interval",
    ],
  },
  {
    title: "Raft log and snapshots",
    keys: [
      "raft_log_buffer_size",
      "max_raft_log_persist_data_size_per_file",
      "max_number_of_persist_raft_log_files",
      "max_persist_raft_log_number_on_disk",
      "max_num_of_logs_in_mem",
      "min_num_of_logs_in_mem",
      "catch_up_timeout_ms",
      "log_dir",
      "snapshot_bytes_per_second",
    ],
  },
  {
    title: "Elections",
    keys: [
      "tick_ms",
      "heartbeat_interval_ms",
      "election_timeout_min_ms",
      "election_timeout_max_ms",
      "disk_stall_limit_ms",
      "loop_stall_limit_ms",
      "quiesce_after_ms",
    ],
  },
  {
    title: "Administration",
    keys: [
      "hold_upgrade_at",
      "log_level",
      "alert_receivers_file",
      "backup_max_age_hours",
      "schema_export_dir",
      "formation_timeout_ms",
      "shutdown_grace_ms",
    ],
  },
];
