import { RingtideError } from "../errors.ts";
import { endpointSettings } from "./endpoint-settings.ts";
import { ENDPOINT_NAMES, ENDPOINTS } from "./endpoints.ts";
import type { Config } from "./schema.ts";

/**
 * Throws CONFIG_CONFLICT if individually valid values contradict each other. The error names the keys and values.
 * `given` is the configuration without the derived memory defaults.
 */
export function checkConsistent(config: Config, given: Config): void {
  atMost("min_num_of_logs_in_mem", config.minNumOfLogsInMem, "max_num_of_logs_in_mem", config.maxNumOfLogsInMem);
  atMost("tick_ms", config.tickMs, "heartbeat_interval_ms", config.heartbeatIntervalMs);
  // Two lost heartbeats must not cause an election. Heartbeats and elections happen at ticks, so this is checked in
  // ticks too.
  const threeHeartbeatsMs = 3 * config.heartbeatIntervalMs;
  atMost("3 × heartbeat_interval_ms", threeHeartbeatsMs, "election_timeout_min_ms", config.electionTimeoutMinMs);
  const inTicks = (ms: number) => Math.max(1, Math.round(ms / config.tickMs));
  atMost(
    "3 × heartbeat_interval_ms in whole periods of tick_ms",
    3 * inTicks(config.heartbeatIntervalMs),
    "election_timeout_min_ms in such periods",
    inTicks(config.electionTimeoutMinMs),
  );
  atMost(
    "election_timeout_min_ms",
    config.electionTimeoutMinMs,
    "election_timeout_max_ms",
    config.electionTimeoutMaxMs,
  );
  atMost("disk_reserve_bytes", config.diskReserveBytes, "disk_low_water_bytes", config.diskLowWaterBytes);
  atMost(
    "raft_log_buffer_size",
    config.raftLogBufferSize,
    "max_raft_log_persist_data_size_per_file",
    config.maxRaftLogPersistDataSizePerFile,
  );
  const percent = config.memtableMemoryPercent + config.cacheMemoryPercent + config.queryMemoryPercent;
  atMost("memtable_memory_percent + cache_memory_percent + query_memory_percent", percent, "all", 100);
  const shareBytes = Math.floor((config.memoryBudgetBytes * config.queryMemoryPercent) / 100);
  atMost("query_memory_bytes", given.queryMemoryBytes, "query_memory_percent of memory_budget_bytes", shareBytes);
  checkPorts(config);
  checkTlsFiles(config);
}

function checkTlsFiles({ tls, tlsCertificate, tlsKey, tlsAuthorities }: Config): void {
  if (tls === "off") return;
  const files = { tls_certificate: tlsCertificate, tls_key: tlsKey, tls_authorities: tlsAuthorities };
  const missing = Object.entries(files).filter(([, file]) => file === "");
  if (missing.length > 0)
    throw new RingtideError(
      "CONFIG_CONFLICT",
      `tls=${tls} needs ${missing.map(([key]) => key).join(", ")}: create the files with certs.sh`,
    );
}

function atMost(lowName: string, low: number, highName: string, high: number): void {
  if (low > high) throw new RingtideError("CONFIG_CONFLICT", `${lowName} (${low}) is above ${highName} (${high})`);
}

function checkPorts(config: Config): void {
  const uses: readonly (readonly [name: string, port: number])[] = [
    ["internal_meta_port", config.internalMetaPort],
    ["internal_meta_port + 1", config.internalMetaPort + 1],
    ["internal_data_port", config.internalDataPort],
    ["internal_data_port + 1", config.internalDataPort + 1],
    ...ENDPOINT_NAMES.map(
      (endpoint) => [ENDPOINTS[endpoint].port, endpointSettings(config, endpoint).address.port] as const,
    ),
  ];
  const taken = new Map<number, string>();
  for (const [name, port] of uses) {
    if (port === 0) continue;
    const other = taken.get(port);
    if (other !== undefined)
      throw new RingtideError("CONFIG_CONFLICT", `${other} and ${name} are both ${port}: each needs its own port`);
    taken.set(port, name);
  }
}
