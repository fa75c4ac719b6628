import type { Address } from "../ports/index.ts";
import { isPort, parseHost } from "./addresses.ts";
import { integer, type Key, PORT, special } from "./key.ts";
import { type Network, parseNetworks } from "./networks.ts";

/** An external port of a node: one that serves clients, monitoring or other clusters rather than peer nodes. */
interface EndpointEntry {
  /** The key that sets the port number. Log lines use it as the port's name. */
  readonly port: string;
  readonly portKey: Key<number>;
  /** The key that sets the listen address. If its value is empty, bind_address applies. */
  readonly address: string;
  /** The key that enables the port, or undefined if it is always enabled. */
  readonly enable: string | undefined;
  /** The key that sets the allowlist. */
  readonly allow: string;
  /** The default value of the allowlist, which allows all addresses. */
  readonly everybody: string;
  /** Describes the port's callers in messages. */
  readonly callers: string;
  /** True if callers always send a user name, even when the cluster requires no passwords. */
  readonly namesUser: boolean;
}

/**
 * All external ports. Configuration keys, login, audit, allowlists and the addresses that nodes exchange are derived
 * from this table.
 */
export const ENDPOINTS = {
  client: {
    port: "cluster_rpc_port",
    portKey: integer(55560, PORT, { help: "Port for client sessions." }),
    address: "bind_address",
    enable: undefined,
    allow: "cluster_rpc_allow",
    everybody: "",
    callers: "clients",
    namesUser: false,
  },
  iotdb: {
    port: "rpc_port",
    portKey: optionalPort(6667, "Port for Apache IoTDB clients (docs/iotdb-compatibility.md)."),
    address: "rpc_address",
    enable: undefined,
    allow: "rpc_allow",
    everybody: "",
    callers: "IoTDB clients",
    namesUser: true,
  },
  http: {
    port: "http_port",
    portKey: optionalPort(
      18080,
      "Port for the web console, monitoring, SQL, InfluxQL, IoTDB's REST API and line protocol (docs/http.md).",
    ),
    address: "bind_address",
    enable: undefined,
    allow: "http_allow",
    everybody: "",
    callers: "monitoring",
    namesUser: false,
  },
  influx: {
    port: "influx_port",
    portKey: optionalPort(0, "HTTP port for InfluxDB clients, usually 8086 (docs/line-protocol.md)."),
    address: "bind_address",
    enable: undefined,
    allow: "influx_allow",
    everybody: "",
    callers: "InfluxDB clients",
    namesUser: false,
  },
  mqtt: {
    port: "mqtt_port",
    portKey: optionalPort(0, "Port for MQTT clients that publish data, usually 1883 (docs/mqtt.md)."),
    address: "bind_address",
    enable: undefined,
    allow: "mqtt_allow",
    everybody: "",
    callers: "MQTT clients",
    namesUser: false,
  },
  sync: {
    port: "sync_server_port",
    portKey: optionalPort(
      5555,
      "Port that receives rows from other clusters if is_sync_enable is true (docs/sync.md).",
    ),
    address: "bind_address",
    enable: "is_sync_enable",
    allow: "ip_white_list",
    everybody: "0.0.0.0/0,::/0",
    callers: "other clusters",
    namesUser: false,
  },
} as const satisfies Readonly<Record<string, EndpointEntry>>;

export type EndpointName = keyof typeof ENDPOINTS;

export const ENDPOINT_NAMES = Object.keys(ENDPOINTS) as readonly EndpointName[];

/** Defines the key of a port that can be disabled with 0. */
function optionalPort(initial: number, what: string): Key<number> {
  return integer(
    initial,
    { min: 0, max: PORT.max },
    {
      help: `${what} 0: disabled.`,
    },
  );
}

type KeysOf<Field extends "port" | "allow", T> = {
  readonly [D in EndpointName as (typeof ENDPOINTS)[D][Field]]: Key<T>;
};

/** The keys of all ports. */
export const PORT_KEYS = Object.fromEntries(
  Object.values(ENDPOINTS).map(({ port, portKey }) => [port, portKey]),
) as KeysOf<"port", number>;

/** The keys of all allowlists. */
export const ALLOW_KEYS = Object.fromEntries(
  Object.values(ENDPOINTS).map(({ allow, port, everybody }) => [allow, whiteList(port, everybody)]),
) as KeysOf<"allow", readonly Network[]>;

export function whiteList(ports: string, everybody = ""): Key<readonly Network[]> {
  return special(
    everybody,
    "networks",
    "comma-separated networks and addresses, such as 10.0.0.0/8, 192.168.1.7 or fd00::/8, or empty",
    parseNetworks,
    { help: `Allowlist for ${ports}. Empty: allow all.` },
  );
}

/** The ports for which a node may advertise an address other than its listen address. */
export const ADVERTISED = ["meta", "data", ...ENDPOINT_NAMES] as const;
type Advertised = (typeof ADVERTISED)[number];

/** Parses `NAME=host:port,…`. An empty string means that the node advertises its listen addresses. */
export function parseAdvertised(text: string): ReadonlyMap<Advertised, Address> | undefined {
  const advertised = new Map<Advertised, Address>();
  if (text === "") return advertised;
  for (const part of text.split(",")) {
    const match = /^\s*([a-z]+)=(.+):(\d{1,5})\s*$/.exec(part);
    const endpoint = ADVERTISED.find((each) => each === match?.[1]);
    const host = parseHost(match?.[2] ?? "");
    const port = Number(match?.[3]);
    if (endpoint === undefined || host === undefined || !isPort(port) || advertised.has(endpoint)) return undefined;
    advertised.set(endpoint, { host, port });
  }
  return advertised;
}
