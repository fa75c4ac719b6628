import { DAYS, HOURS, type Period } from "./data.ts";

/** What the generator of statements knows about the points of `data.ts`. */

export interface Field {
  readonly name: string;
  readonly type: "float" | "integer" | "string" | "boolean";
  /** Constants that are worth comparing it with. */
  readonly samples: readonly string[];
  /** No two points have the same value, so a selector has no ties and a mean is never a round number. */
  readonly isDistinct?: boolean;
  /** At most one value occurs more than once, so `mode` has no ties between repeated values. */
  readonly hasOneMode?: boolean;
  readonly isCounter?: boolean;
}

/** A measurement, or the result of a subquery. */
export interface Shape {
  readonly fields: readonly Field[];
  readonly tags: Readonly<Record<string, readonly string[]>>;
  /** Grouping by these tags leaves no two points of a series at one time. Undefined if no grouping does. */
  readonly orderingTags: readonly string[] | undefined;
  /** Undefined for points around the present. */
  readonly period: Period | undefined;
}

export interface Measurement extends Shape {
  readonly name: string;
  readonly policy?: string;
  /** Other FROM clauses that include it. All their measurements are ordered by the same tags. */
  readonly withOthers?: readonly string[];
}

const float = (name: string, ...samples: string[]): Field => ({ name, type: "float", samples, isDistinct: true });
const integer = (name: string, ...samples: string[]): Field => ({ name, type: "integer", samples });
const text = (name: string, ...samples: string[]): Field => ({ name, type: "string", samples });
const flag = (name: string): Field => ({ name, type: "boolean", samples: ["true", "false", "TRUE"] });
const counter = (name: string): Field => ({ ...integer(name, "300000000"), isDistinct: true, isCounter: true });

const HOST = { host: ["app1", "app2", "Db-1.lan", "gw"], dc: ["north", "south"], rack: ["r 2"] };
const ROOM = { entity_id: ["attic", "hall", "porch"], domain: ["sensor"] };

const CPU: Measurement = {
  name: "cpu",
  fields: [float("usage_user", "30", "12.5"), float("usage_idle", "50", "80.25"), float("usage_steal", "1")],
  tags: { ...HOST, cpu: ["cpu-total", "cpu0"] },
  orderingTags: ["host", "cpu"],
  period: HOURS,
  withOthers: ["cpu, mem", "/^(cpu|net)$/", "absent, cpu"],
};

const MEM: Measurement = {
  name: "mem",
  fields: [
    { ...integer("used", "5000000000"), isDistinct: true },
    float("used_percent", "50", "75.5"),
    integer("total", "8589934592"),
    integer("n_users", "0", "2", "1.5"),
  ],
  tags: HOST,
  orderingTags: ["host"],
  period: HOURS,
  withOthers: ["net, mem", "/^mem/"],
};

const NET: Measurement = {
  name: "net",
  fields: [counter("bytes_recv"), counter("bytes_sent"), { ...integer("drop_in", "10", "25"), isCounter: true }],
  tags: { ...HOST, interface: ["eth0", "eth1", "wlan0"] },
  orderingTags: [],
  period: HOURS,
};

const REQUESTS: Measurement = {
  name: "requests",
  fields: [
    float("seconds", "1", "0.25"),
    integer("code", "200", "404", "400.0"),
    { ...integer("priority", "3", "-20"), hasOneMode: true },
    flag("ok"),
    text("message", "slow", "", 'said "no"'),
    text("status", "served", "failed"),
  ],
  tags: { ...HOST, method: ["GET", "POST"], status: ["2xx", "4xx", "5xx"] },
  orderingTags: [],
  period: HOURS,
  withOthers: ["requests, net"],
};

const home = (name: string, ...fields: Field[]): Measurement => ({
  name,
  fields,
  tags: ROOM,
  orderingTags: [],
  period: DAYS,
  withOthers: ['kWh, "°C", "power meter"', "/°|kW|meter/"],
});

const archived = (name: string, field: Field): Measurement => ({
  name,
  policy: "archive",
  fields: [field],
  tags: HOST,
  orderingTags: ["host"],
  period: DAYS,
  withOthers: ["archive./.*/"],
});

/** A measurement occurs more often the more often it should be chosen. */
export const MEASUREMENTS: readonly Measurement[] = [
  ...[CPU, MEM, NET, REQUESTS].flatMap((measurement) => [measurement, measurement, measurement]),
  home("°C", float("value", "0", "-2.5", "18"), text("friendly_name", "hall °C")),
  home("kWh", { ...float("value", "100"), isCounter: true }),
  home("power meter", float("watts", "1000"), flag("on")),
  {
    name: "my.app/log",
    fields: [float("used %", "0"), integer("select", "0", "-1"), integer("serial", "9007199254741043")],
    tags: { "a:b": ["it's", "x,y=z"], from: ["10.0.0.7:80", "Zürich", "%25*"] },
    orderingTags: [],
    period: HOURS,
  },
  {
    name: "recent",
    fields: [float("level", "5"), integer("errors", "0", "1")],
    tags: { probe: ["p0", "p1"] },
    orderingTags: [],
    period: undefined,
  },
  archived("mem", float("used_percent", "50")),
  archived("uptime", float("ratio", "0.95")),
];

export const isNumeric = ({ type }: Field): boolean => type === "float" || type === "integer";
