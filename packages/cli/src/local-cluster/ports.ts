import { once } from "node:events";
import { createServer } from "node:net";
import { RingtideError } from "@ringtide/common";
import { listenWhenFree } from "@ringtide/rpc";

/** The ports of one node. It also uses the port after each of `meta`, `data` and `rpc`. */
export interface NodePorts {
  readonly meta: number;
  readonly data: number;
  readonly rpc: number;
  readonly iotdb: number;
  readonly sync: number;
  readonly influx: number;
  readonly mqtt: number;
}

/** Consecutive ports, starting at `meta`. */
const PORTS_PER_NODE = 6;
/** The IoTDB ports of all nodes follow these ranges, and the sync ports follow those. */
const PORTS_BEHIND = 2;
/** The InfluxDB and MQTT ports. Released scripts reserve no room for them after `--base-port`. */
const EXTRA_PORTS = 2;
/** Below the system's ephemeral range, so that no outgoing connection takes the port of a node that is down. */
const FIRST = 20_000;
const LAST = 32_000;
/** With `--base-port`, the extra ports start among this many from LAST. Those of 100 nodes still end below 32768. */
const SPARE_PORTS = 568;
const ATTEMPTS = 200;
const MAX_PORT = 65_535;

/**
 * Finds ports for `count` nodes, starting at `basePort` if it is given. `taken` lists the first ports of existing
 * nodes, whose ports look free while they are down.
 */
export async function choosePorts(
  count: number,
  basePort: number | undefined,
  taken: readonly number[] = [],
): Promise<NodePorts[]> {
  const fixed = count * (PORTS_PER_NODE + PORTS_BEHIND);
  const extra = count * EXTRA_PORTS;
  if (basePort !== undefined) {
    await checkPorts(basePort, fixed);
    return portsFrom(basePort, count, await spareRange(basePort, fixed, extra));
  }
  const span = fixed + extra;
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    const start = FIRST + Math.floor(Math.random() * (LAST - FIRST - span));
    const isTaken = taken.some((port) => port > start - PORTS_PER_NODE && port < start + span);
    if (!isTaken && (await allFree(start, span))) return portsFrom(start, count, start + fixed);
  }
  throw new RingtideError("ADDRESS_IN_USE", `found no ${span} consecutive free ports between ${FIRST} and ${LAST}`);
}

/** Returns the preferred port if it is free, and otherwise any free port. */
export async function choosePort(preferred: number): Promise<number> {
  return (await isFree(preferred)) ? preferred : ((await choosePorts(1, undefined))[0] as NodePorts).meta;
}

/** Returns the ports for `count` nodes as one range from `basePort`, including those for InfluxDB clients and MQTT. */
export async function consecutivePorts(count: number, basePort: number): Promise<NodePorts[]> {
  const fixed = count * (PORTS_PER_NODE + PORTS_BEHIND);
  await checkPorts(basePort, fixed + count * EXTRA_PORTS);
  return portsFrom(basePort, count, basePort + fixed);
}

/**
 * Returns the first of `span` free ports outside the `fixed` ports from `basePort`. The search starts at a place that is
 * proportional to `basePort`, so that neighboring clusters get different ports even if they start at the same time.
 */
async function spareRange(basePort: number, fixed: number, span: number): Promise<number> {
  const usual = Math.floor((basePort * span) / fixed);
  for (let step = 0; step < SPARE_PORTS; step++) {
    const start = LAST + ((usual + step) % SPARE_PORTS);
    const isOutside = start + span <= basePort || start >= basePort + fixed;
    if (isOutside && (await allFree(start, span))) return start;
  }
  throw new RingtideError(
    "ADDRESS_IN_USE",
    `found no ${span} consecutive free ports for InfluxDB clients and MQTT from ${LAST} upward`,
  );
}

async function checkPorts(start: number, span: number): Promise<void> {
  if (!Number.isInteger(start) || start < 1 || start + span - 1 > MAX_PORT)
    throw new RingtideError(
      "CONFIG_INVALID_VALUE",
      `--base-port must be 1 to ${MAX_PORT + 1 - span}: ${span} ports are needed`,
    );
  for (let port = start; port < start + span; port++) {
    const server = createServer();
    await listenWhenFree(server, { host: "127.0.0.1", port }, (message) => process.stderr.write(`${message}\n`)).catch(
      (cause: unknown) => {
        throw new RingtideError(
          "ADDRESS_IN_USE",
          `port ${port} is in use: ${span} consecutive free ports are needed, starting at --base-port`,
          { cause },
        );
      },
    );
    await once(server.close(), "close");
  }
}

function portsFrom(start: number, count: number, firstExtra: number): NodePorts[] {
  return Array.from({ length: count }, (_, i) => {
    const at = start + i * PORTS_PER_NODE;
    const iotdb = start + count * PORTS_PER_NODE + i;
    const influx = firstExtra + i;
    return { meta: at, data: at + 2, rpc: at + 4, iotdb, sync: iotdb + count, influx, mqtt: influx + count };
  });
}

async function allFree(start: number, span: number): Promise<boolean> {
  for (let port = start; port < start + span; port++) if (!(await isFree(port))) return false;
  return true;
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once("error", () => resolve(false));
    server.listen(port, "127.0.0.1", () => server.close(() => resolve(true)));
  });
}
