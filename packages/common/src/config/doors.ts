import type { Address } from "../ports/index.ts";
import { isPort, parseHost } from "./addresses.ts";
import { integer, type Key, PORT, special } from "./key.ts";
import { type Network, parseNetworks } from "./networks.ts";

/** A port at which a node speaks with programs that are no nodes. */
interface DoorEntry {
  /** The key of its port, by which log lines name the door. */
  readonly port: string;
  readonly portKey: Key<number>;
  /** The key of the address on which the port is opened. Where that is empty: bind_address. */
  readonly address: string;
  /** The key without which the port stays closed. Undefined: it is always open. */
  readonly enable: string | undefined;
  /** The key of its white list. */
  readonly allow: string;
  /** How the white list names everybody by default. */
  readonly everybody: string;
  /** Who comes to it, for people. */
  readonly callers: string;
  /** Its callers always name a user, also while the cluster asks nobody for a password. */
  readonly namesUser: boolean;
}

/**
 * All doors for programs that are no nodes. Configuration, log-in, audit, white lists and what nodes tell each other
 * follow from this table.
 */
export const DOORS = {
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
    portKey: optionalPort(6667, "Port for clients made for Apache IoTDB (docs/iotdb-compatibility.md)."),
    address: "rpc_address",
    enable: undefined,
    allow: "rpc_allow",
    everybody: "",
    callers: "clients of IoTDB",
    namesUser: true,
  },
  http: {
    port: "http_port",
    portKey: optionalPort(
      18080,
      "HTTP port for monitoring: /metrics, /health, /ready, /safe-to-stop (docs/monitoring.md).",
    ),
    address: "bind_address",
    enable: undefined,
    allow: "http_allow",
    everybody: "",
    callers: "monitoring",
    namesUser: false,
  },
  sync: {
    port: "sync_server_port",
    portKey: optionalPort(
      5555,
      "Port at which other clusters send their rows, if is_sync_enable is true (docs/sync.md).",
    ),
    address: "bind_address",
    enable: "is_sync_enable",
    allow: "ip_white_list",
    everybody: "0.0.0.0/0,::/0",
    callers: "other clusters",
    namesUser: false,
  },
} as const satisfies Readonly<Record<string, DoorEntry>>;

export type DoorName = keyof typeof DOORS;

export const DOOR_NAMES = Object.keys(DOORS) as readonly DoorName[];

/** A port that a node can do without. 0: it has none. */
function optionalPort(initial: number, what: string): Key<number> {
  return integer(
    initial,
    { min: 0, max: PORT.max },
    {
      help: `${what} 0: none. If another program uses the port, the node logs a warning and runs without it. Nodes on one machine need different ports.`,
    },
  );
}

type KeysOf<Field extends "port" | "allow", T> = {
  readonly [D in DoorName as (typeof DOORS)[D][Field]]: Key<T>;
};

/** The keys of all ports. */
export const PORT_KEYS = Object.fromEntries(Object.values(DOORS).map(({ port, portKey }) => [port, portKey])) as KeysOf<
  "port",
  number
>;

/** The keys of all white lists. */
export const ALLOW_KEYS = Object.fromEntries(
  Object.values(DOORS).map(({ allow, port, everybody }) => [allow, whiteList(`${port} takes connections`, everybody)]),
) as KeysOf<"allow", readonly Network[]>;

export function whiteList(who: string, everybody = ""): Key<readonly Network[]> {
  return special(
    everybody,
    "networks",
    "comma-separated networks and addresses, such as 10.0.0.0/8, 192.168.1.7 or fd00::/8, or nothing",
    parseNetworks,
    { help: `Networks from which ${who}. Connections from elsewhere are closed at once. Empty: from everywhere.` },
  );
}

/** The ports for which a node may advertise another address than it binds: the internal ones, and all doors. */
export const ADVERTISED = ["meta", "data", ...DOOR_NAMES] as const;
type Advertised = (typeof ADVERTISED)[number];

/** Reads `door=host:port,…`. With an empty text, the node advertises the addresses that it binds. */
export function parseAdvertised(text: string): ReadonlyMap<Advertised, Address> | undefined {
  const advertised = new Map<Advertised, Address>();
  if (text === "") return advertised;
  for (const part of text.split(",")) {
    const match = /^\s*([a-z]+)=(.+):(\d{1,5})\s*$/.exec(part);
    const door = ADVERTISED.find((each) => each === match?.[1]);
    const host = parseHost(match?.[2] ?? "");
    const port = Number(match?.[3]);
    if (door === undefined || host === undefined || !isPort(port) || advertised.has(door)) return undefined;
    advertised.set(door, { host, port });
  }
  return advertised;
}
