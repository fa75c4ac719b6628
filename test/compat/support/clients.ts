import { join } from "node:path";
import { GO_CLIENTS } from "./go-kit.ts";
import { type Client, cliKit, csvKit, HERE, javaKit, pythonKit, type Target } from "./kits.ts";

/** Returns the arguments HOST PORT GROUP. */
function place({ addresses: [first = ""] }: Target, group: string): readonly string[] {
  const colon = first.lastIndexOf(":");
  return [first.slice(0, colon), first.slice(colon + 1), group];
}

/** Appends the statement files to the arguments from `place`. */
function withStatements(release: string): Client["argumentsFor"] {
  const files = ["select", release, "templates", "delete"].map((name) => join(HERE, `statements/${name}.txt`));
  return (target, group) => [...place(target, group), ...files];
}

/** Returns the arguments GROUP PID ADDRESS... */
function withNodes({ addresses, pid }: Target, group: string): readonly string[] {
  return [group, String(pid), ...addresses];
}

/** Cached by release, because several clients share one build. */
const javaKits = new Map<string, Promise<readonly string[]>>();

function java(release: string, main: string): Client["build"] {
  return async () => {
    const kit = javaKits.get(release) ?? javaKit(release);
    javaKits.set(release, kit);
    return [...(await kit), main];
  };
}

const python = (release: string, main: string) => async () => [
  ...(await pythonKit(release)),
  join(HERE, "python", main),
];

export const CLIENTS: readonly Client[] = [
  ...["0.12", "0.13", "2"].flatMap((release) => [
    { name: `session-${release}`, build: java(release, "SessionMain"), argumentsFor: withStatements(release) },
    { name: `jdbc-${release}`, build: java(release, "JdbcMain"), argumentsFor: withStatements(release) },
  ]),
  // The client of 0.12 chooses its frames before a program can ask for Snappy.
  ...["0.13", "2"].map((release) => ({
    name: `snappy-${release}`,
    build: java(release, "SnappyMain"),
    argumentsFor: place,
  })),
  ...["0.13", "2"].map((release) => ({
    name: `python-${release}`,
    build: python(release, "main.py"),
    argumentsFor: withStatements(release),
  })),
  { name: "cli-2", build: cliKit, argumentsFor: place },
  {
    name: "csv-2",
    build: csvKit,
    argumentsFor: (target, group) => [...place(target, group), target.rpc ?? ""],
    needsRpc: true,
  },
  ...GO_CLIENTS,
  { name: "node-loss-java", build: java("0.13", "NodeLoss"), argumentsFor: withNodes, kills: true },
  { name: "node-loss-python", build: python("2", "node_loss.py"), argumentsFor: withNodes, kills: true },
];
