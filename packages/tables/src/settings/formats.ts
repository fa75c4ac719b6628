/* The formats of the values of settings. Each parser returns undefined for invalid text. */

/** The size of each unit in the smallest one of its kind, from the largest unit down. */
const UNITS: readonly Readonly<Record<string, number>>[] = [
  { TB: 2 ** 40, GB: 2 ** 30, MB: 2 ** 20, kB: 1024, B: 1 },
  { d: 86_400e6, h: 3600e6, min: 60e6, s: 1e6, ms: 1000, us: 1 },
];

const DATE_ORDERS = new Map(
  Object.entries({ ymd: "YMD", dmy: "DMY", euro: "DMY", european: "DMY", mdy: "MDY", us: "MDY", noneuropean: "MDY" }),
);

/** `unit` is that of a setting, such as `ms` or `8kB`. Returns its size, and the units that can replace it. */
function scaleOf(unit: string): { readonly size: number; readonly units: ReadonlyMap<string, number> } {
  const name = unit.replace(/^\d+/, "");
  const units = new Map(Object.entries(UNITS.find((kind) => name in kind) ?? {}));
  return { size: (Number.parseInt(unit, 10) || 1) * (units.get(name) ?? 1), units };
}

/** Converts text such as `30s` to a number in `unit`. */
export function parseAmount(text: string, unit: string): number | undefined {
  const [, digits, given = ""] =
    /^\s*([-+]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[-+]?\d+)?)\s*([a-z]*)$/i.exec(text.trimEnd()) ?? [];
  const { size, units } = scaleOf(unit);
  const amount = given === "" ? Number(digits) : (Number(digits) * (units.get(given) ?? Number.NaN)) / size;
  return Number.isFinite(amount) ? amount : undefined;
}

/** Uses the largest unit that gives a whole number. */
export function amountText(amount: number, unit: string): string {
  const { size, units } = scaleOf(unit);
  const largest = amount > 0 ? units.entries().find(([, other]) => (amount * size) % other === 0) : undefined;
  return largest ? `${(amount * size) / largest[1]}${largest[0]}` : String(amount);
}

export function onOrOff(value: string): string | undefined {
  if (/^(on|t|tr|tru|true|y|ye|yes|1)$/i.test(value)) return "on";
  return /^(of|off|f|fa|fal|fals|false|n|no|0)$/i.test(value) ? "off" : undefined;
}

/** Only ISO output exists. The order of day and month is free, because dates that depend on it are refused. */
export function dateStyle(value: string, current: string): string | undefined {
  const words = value
    .toLowerCase()
    .split(/[\s,]+/)
    .filter(Boolean);
  const orders = words.filter((word) => word !== "iso").map((word) => DATE_ORDERS.get(word));
  if (words.length === 0 || orders.some((order) => order === undefined || order !== orders[0])) return undefined;
  return orders[0] === undefined ? current : `ISO, ${orders[0]}`;
}

export function schemasOf(path: string): string[] | undefined {
  const items = path.match(/("[^"]*")+|[^\s,"]+/g) ?? [];
  const names = items.map((item) => (item[0] === '"' ? item.slice(1, -1).replaceAll('""', '"') : item.toLowerCase()));
  return path.split('"').length % 2 === 1 ? names.filter((name) => name !== "") : undefined;
}

export function timeZone(value: string): string | undefined {
  // A plain number counts hours east of Greenwich. Other offsets count west, as in POSIX and the Etc zones.
  const offset = /^(?:GMT|UTC)?([-+]\d+)(:00)?$/i.exec(value)?.[1];
  const hoursWest = /^[-+]?\d+$/.test(value) ? -Number(value) : Number(offset);
  const name = Number.isNaN(hoursWest) ? value : `Etc/GMT${hoursWest < 0 ? "" : "+"}${hoursWest}`;
  // Intl also accepts offsets, with the other sign, and ambiguous abbreviations such as BST.
  if (/^[^a-z]|^(?!GMT|UCT|[CEMW]ET|[EHM]ST)..T$/i.test(name)) return undefined;
  try {
    const canonical = new Intl.DateTimeFormat("en", { timeZone: name }).resolvedOptions().timeZone;
    return canonical === "UTC" || canonical.toLowerCase() === name.toLowerCase() ? canonical : name;
  } catch {
    return undefined;
  }
}
