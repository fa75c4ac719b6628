import { execFile } from "node:child_process";
import { readdirSync } from "node:fs";
import type { Session, StatusReport } from "@ringtide/client";
import { eventually, freePort } from "@ringtide/testkit/testing";
import { portsFor } from "../../support/ports.ts";
import type { Client } from "./released-programs.ts";
import { shapeOf } from "./shape.ts";

/** The exit code and output of a script. For JSON with varying values, only the shape of the output is kept. */
interface Outcome {
  readonly code: number;
  readonly out: string | readonly string[];
}

/** The user-visible behavior of a version. */
export interface Observed {
  readonly scripts: Readonly<Record<string, Outcome>>;
  /** The output of the programs, for each directory with programs. */
  readonly programs: readonly Readonly<Record<string, string>>[];
  /** `ok` or an error code. */
  readonly statements: readonly (readonly [statement: string, outcome: string])[];
}

export interface Observing {
  /** The installation whose scripts are run. */
  readonly home: string;
  /** The directory to create for the cluster. */
  readonly directory: string;
  readonly settings: readonly string[];
  /** Directories with programs that take the address of a node. */
  readonly programs: readonly string[];
  readonly client: Client;
  readonly statements: readonly string[];
}

type Kind = "text" | "shape" | "code";

function run(file: string, args: readonly string[], input = ""): Promise<{ code: number; out: string; err: string }> {
  return new Promise((resolve) => {
    const child = execFile(file, args, { maxBuffer: 16 * 1024 * 1024 }, (error, out, err) =>
      resolve({ code: typeof error?.code === "number" ? error.code : error === null ? 0 : -1, out, err }),
    );
    child.stdin?.end(input);
  });
}

const lastLine = (text: string): string => text.trimEnd().split("\n").at(-1) ?? "";

/** Script invocations with the flags of the first release. Users may have any of them in their own scripts. */
function commands(port: string, closedPort: string): Record<string, [Kind, string, string[], string?]> {
  const sql = "INSERT INTO root.cli.d(time, s, t) VALUES (1, 1.5, 'a,b'), (2, NULL, 'ä')";
  const select = "SELECT s, t FROM root.cli.d";
  const cli = "start-cli.sh";
  return {
    ring: ["shape", "nodetool.sh", ["-h", "127.0.0.1", "-p", port, "--format", "json", "ring"]],
    "status as a table": ["code", "nodetool.sh", ["--host", "127.0.0.1", "--port", port, "status"]],
    "nodetool without a command": ["code", "nodetool.sh", ["-p", port]],
    "nodetool without a node": ["code", "nodetool.sh", ["-p", closedPort, "status"]],
    csv: ["text", cli, ["-p", port, "--format", "csv", "-e", sql, "-e", select]],
    json: ["text", cli, ["-p", port, "--format", "json", "-e", `${sql}; ${select}`]],
    table: ["code", cli, ["-h", "127.0.0.1", "-p", port, "-e", "SHOW STORAGE GROUP"]],
    "long flags": [
      "text",
      cli,
      [
        "--host",
        "127.0.0.1",
        "--port",
        port,
        "--format",
        "csv",
        "--consistency",
        "strong",
        "--timeout",
        "30000",
      ].concat(["--zone", "Europe/Berlin", "--execute", `${sql}; ${select}`]),
    ],
    "standard input": ["text", cli, ["-p", port, "--format", "csv"], `${sql};\n-- and\n${select};\n`],
    "an error in a file": ["text", cli, ["-p", port, "--format", "csv"], `nonsense;\n${sql}; ${select};`],
    "going on after it": ["text", cli, ["-p", port, "--format", "csv", "--continue"], `nonsense;\n${sql}; ${select};`],
    "an unknown flag": ["code", cli, ["-p", port, "--nothing"]],
    "no node there": ["code", cli, ["-p", closedPort, "-e", select]],
    "a configuration that is missing": ["code", "start-node.sh", ["-c", "/nowhere"]],
    "a flag that is no key": ["code", "start-node.sh", ["--no_such_key", "1"]],
    "a value that is none": ["code", "start-node.sh", ["--tick_ms", "soon"]],
    "no node to stop": ["text", "stop-node.sh", ["--home", "/nowhere"]],
  };
}

/** Starts a cluster as that version's manual describes, and records how its scripts, programs and statements behave. */
export async function observe(observing: Observing): Promise<Observed> {
  const { home, directory: cluster, settings, programs, client, statements } = observing;
  const scripts: Record<string, Outcome> = {};
  const script = async (name: string, [kind, file, args, input]: [Kind, string, string[], string?]) => {
    const { code, out, err } = await run(`${home}/sbin/${file}`, args, input);
    const shown = { text: () => out, shape: () => shapeOf(JSON.parse(out)), code: () => "" };
    if (code !== 0 && kind === "shape") throw new Error(`${file} ${args.join(" ")}: ${err}`);
    scripts[name] = { code, out: shown[kind]() };
    return out;
  };
  const launch = async (...args: string[]): Promise<{ nodes: { rpc: string }[] }> => {
    const { code, out, err } = await run(`${home}/sbin/local-cluster.sh`, [...args, "--dir", cluster, "--json"]);
    if (code !== 0) throw new Error(`local-cluster.sh ${args.join(" ")}: ${err}`);
    const report = JSON.parse(lastLine(out));
    scripts[`local-cluster ${args[0]}`] = { code, out: shapeOf(report) };
    return report;
  };

  /** A node that responds slowly is shown without details, so this waits until `answering` nodes have them. */
  const status = (name: string, port: string, answering: number) =>
    eventually(`nodetool shows the versions of ${answering} nodes`, async () => {
      const out = await script(name, ["shape", "nodetool.sh", ["-p", port, "status", "--format", "json"]]);
      return (JSON.parse(out) as StatusReport).nodes.filter(({ version }) => version).length === answering;
    });

  const [first] = await portsFor(3);
  const size = ["--nodes", "3", "--base-port", `${first?.meta}`];
  const { nodes } = await launch("start", ...size, ...settings.flatMap((setting) => ["--set", setting]));
  try {
    const address = nodes[0]?.rpc ?? "";
    const port = address.slice(address.lastIndexOf(":") + 1);
    const all = commands(port, `${await freePort()}`);
    await Promise.all(Object.entries(all).map(([name, command]) => script(name, command)));
    await status("status", port, 3);
    const printed: Record<string, string>[] = [];
    for (const directory of programs) printed.push(await printedBy(directory, address));
    const outcomes = await outcomesOf(await client.connect({ addresses: [address] }), statements);
    await launch("kill", "3");
    await status("status without a node", port, 2);
    await launch("restart", "3");
    await launch("stop");
    return { scripts, programs: printed, statements: outcomes };
  } finally {
    for (const number of ["1", "2", "3"])
      await run(`${home}/sbin/local-cluster.sh`, ["kill", number, "--dir", cluster]);
  }
}

async function printedBy(programs: string, address: string): Promise<Record<string, string>> {
  const printed: Record<string, string> = {};
  for (const file of readdirSync(programs)) {
    const { code, out, err } = await run(process.execPath, [`${programs}/${file}`, address]);
    printed[file] = code === 0 ? out : `exit code ${code}\n${out}${err}`;
  }
  return printed;
}

/** Creates the series that the statements of the manual mention. */
const SPOKEN_OF = [
  "CREATE STORAGE GROUP root.other",
  "INSERT INTO root.sg.d1(time, s1, s2, temperature) VALUES (100, 1.5, 'on', 20)",
  "INSERT INTO root.sg.d2(time, s1, s2) VALUES (100, 2.5, 'off')",
];

/** Returns the outcome of each statement. A failed statement is retried after the `SPOKEN_OF` statements have run. */
async function outcomesOf(session: Session, statements: readonly string[]) {
  const outcomeOf = (statement: string): Promise<string> =>
    session.execute(statement).then(
      async (result) => {
        await result.toArray();
        return "ok";
      },
      (error: { readonly code?: string }) => error.code ?? String(error),
    );
  const outcomes: [string, string][] = [];
  for (const statement of statements) {
    let outcome = await outcomeOf(statement);
    if (outcome !== "ok") {
      for (const each of SPOKEN_OF) await outcomeOf(each);
      outcome = await outcomeOf(statement);
    }
    outcomes.push([statement, outcome]);
  }
  await session.close();
  return outcomes;
}
