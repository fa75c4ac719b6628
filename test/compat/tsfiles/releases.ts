/** Describes how to fetch, configure and start each IoTDB server release. */

export type Settings = Readonly<Record<string, string | number | boolean>>;

export interface Release {
  readonly name: string;
  readonly artifacts: readonly string[];
  /** The main class and arguments of each process, and the index of the port that opens once it runs. */
  readonly processes: readonly { readonly main: readonly string[]; readonly port: number }[];
  /** The configuration files. Each gets all settings. */
  readonly files: readonly string[];
  /** A clause that is appended to each SELECT. */
  readonly where?: string;
  /** The first port is the client port. */
  settings(ports: readonly number[], isCompacting: boolean): Settings;
}

export const HOST = "127.0.0.1";
export const PORTS = 8;
const SIMPLE = "org.apache.iotdb.consensus.simple.SimpleConsensus";
const iotdb = (version: string, ...names: string[]) => names.map((name) => `org.apache.iotdb:${name}:${version}`);

/** Flushes a chunk at 50 points, and keeps its file open in the releases that support this. */
const EARLY_FLUSH = {
  avg_series_point_number_threshold: 50,
  tsfile_size_threshold: 1 << 26,
  seq_tsfile_size: 1 << 26,
  unseq_tsfile_size: 1 << 26,
};

function nodeSettings(ports: readonly number[], isCompacting: boolean): Settings {
  const names = ["dn_rpc", "cn_internal", "cn_consensus", "dn_internal", "dn_mpp_data_exchange"];
  const all = [...names, "dn_schema_region_consensus", "dn_data_region_consensus"];
  const seed = `${HOST}:${ports[1]}`;
  return {
    ...Object.fromEntries(all.map((name, at) => [`${name}_port`, ports[at] ?? 0])),
    ...EARLY_FLUSH,
    dn_rpc_address: HOST,
    dn_internal_address: HOST,
    cn_internal_address: HOST,
    cn_seed_config_node: seed,
    dn_seed_config_node: seed,
    dn_target_config_node_list: seed,
    config_node_consensus_protocol_class: SIMPLE,
    schema_region_consensus_protocol_class: SIMPLE,
    data_region_consensus_protocol_class: SIMPLE,
    cn_metric_level: "OFF",
    dn_metric_level: "OFF",
    enable_seq_space_compaction: isCompacting,
    enable_unseq_space_compaction: isCompacting,
    enable_cross_space_compaction: isCompacting,
    compaction_schedule_interval_in_ms: isCompacting ? 1000 : 3_600_000,
    min_cross_compaction_unseq_file_level: 0,
    inner_compaction_candidate_file_num: 2,
    max_inner_compaction_candidate_file_num: 2,
  };
}

export const RELEASES: readonly Release[] = [
  {
    name: "0.12.0",
    // The only 0.12 release with all modules on Maven Central. Its MQTT broker version is missing there, so another one
    // substitutes; MQTT is off.
    artifacts: [...iotdb("0.12.0", "iotdb-server", "iotdb-jdbc"), "io.moquette:moquette-broker:0.17"],
    processes: [{ main: ["org.apache.iotdb.db.service.IoTDB"], port: 0 }],
    files: ["iotdb-engine.properties"],
    settings: ([port = 0], isCompacting) => ({
      ...EARLY_FLUSH,
      rpc_address: HOST,
      rpc_port: port,
      enable_metric_service: false,
      enable_mqtt_service: false,
      is_sync_enable: false,
      enable_partition: true,
      partition_interval: 604_800,
      compaction_strategy: isCompacting ? "LEVEL_COMPACTION" : "NO_COMPACTION",
      enable_unseq_compaction: isCompacting,
      seq_file_num_in_each_level: 2,
    }),
  },
  {
    name: "1.0.1",
    // Maven Central has no ConfigNode for any 1.x release. This release can still run without one.
    artifacts: iotdb("1.0.1", "iotdb-server", "iotdb-jdbc"),
    processes: [{ main: ["Standalone"], port: 0 }],
    files: ["iotdb-common.properties", "iotdb-datanode.properties"],
    where: " WHERE time >= 0 AND time <= 1800000000000", // without a ConfigNode, it supports only bounded ranges
    settings: (ports, isCompacting) => ({ ...nodeSettings(ports, isCompacting), dn_metric_level: "CORE" }),
  },
  {
    name: "2.0.1-beta",
    artifacts: iotdb("2.0.1-beta", "iotdb-server", "iotdb-confignode", "iotdb-jdbc"),
    processes: [
      { main: ["org.apache.iotdb.confignode.service.ConfigNode", "-s"], port: 1 },
      { main: ["org.apache.iotdb.db.service.DataNode", "-s"], port: 0 },
    ],
    files: ["iotdb-system.properties"],
    settings: nodeSettings,
  },
];
