/* Compares what this checkout and another commit do with the same statements. */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { enableCompileCache } from "node:module";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { checkoutOf } from "../../../bench/support/release.ts";
import { loadCheckout, THIS_CHECKOUT } from "./checkout.ts";
import { describeDifference, differencesOf } from "./compare.ts";
import { type DataSet, decodeJson, encodeJson, filterQueries, PARTS, type Query, type Recording } from "./files.ts";
import { record } from "./record.ts";
import { saveResults } from "./saved-results.ts";

const USAGE = `Usage: npm run test:plans -- COMMIT [options]

  --directory DIR  keeps the input and the recordings of commits. Default: .tsbuild/plans
  --seed N         for a new input. Default: 1
  --quick          runs every fifth statement
  --only REGEXP    runs the statements whose "#ID DIALECT TEXT" matches
  --all            prints all differences, not only the first of each part
  --record         only records COMMIT
  --save           stores the results of COMMIT for results.test.ts, and compares nothing
`;
const SHOWN_DIFFERENCES = 3;

const { values: flags, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    directory: { type: "string", default: join(THIS_CHECKOUT, ".tsbuild/plans") },
    seed: { type: "string", default: "1" },
    quick: { type: "boolean" },
    only: { type: "string", default: "" },
    all: { type: "boolean" },
    record: { type: "boolean" },
    save: { type: "boolean" },
  },
});

async function readInput(): Promise<readonly DataSet[]> {
  const path = join(flags.directory, `input-${flags.seed}.json`);
  if (!existsSync(path)) {
    const { generateInput } = await import("./generate.ts");
    mkdirSync(flags.directory, { recursive: true });
    writeFileSync(path, encodeJson(await generateInput(Number(flags.seed))));
  }
  return decodeJson(readFileSync(path, "utf8")) as readonly DataSet[];
}

/** Returns the exit code. */
async function compareWith(commit: string): Promise<number> {
  const all = await readInput();
  // A name such as `main` stands for another commit later.
  const revision = ["rev-parse", "--verify", "--short=8", `${commit}^{commit}`];
  const hash = execFileSync("git", revision, { cwd: THIS_CHECKOUT, encoding: "utf8" }).trim();
  const path = join(flags.directory, `${hash}-${flags.seed}.json`);
  if (flags.record) {
    writeFileSync(path, JSON.stringify(await record(await loadCheckout(checkoutOf(hash).directory), all)));
    return 0;
  }
  if (!existsSync(path)) execFileSync(process.execPath, [...process.argv.slice(1), "--record"], { stdio: "inherit" });
  const recorded = JSON.parse(readFileSync(path, "utf8")) as Recording;
  if (flags.save) {
    saveResults(commit, all, recorded);
    return 0;
  }
  const only = new RegExp(flags.only);
  const isChosen = ({ id, dialect, text }: Query): boolean =>
    (!flags.quick || id % 5 === 0) && only.test(`#${id} ${dialect} ${text}`);
  const input = filterQueries(all, isChosen);
  const current = await record(await loadCheckout(THIS_CHECKOUT), input);
  const differences = differencesOf(input, recorded, current);
  const counts: string[] = [];
  for (const part of PARTS) {
    const own = differences.filter((difference) => difference.part === part);
    counts.push(`${part} ${own.length}`);
    if (own.length === 0) continue;
    // Short statements are the easiest to understand.
    own.sort((a, b) => a.query.text.length - b.query.text.length);
    const dialects = Map.groupBy(own, ({ query }) => query.dialect);
    console.log(`== ${part}: ${Array.from(dialects, ([name, some]) => `${some.length} ${name}`).join(", ")}`);
    for (const one of flags.all ? own : own.slice(0, SHOWN_DIFFERENCES)) console.log(await describeDifference(one));
  }
  const differing = new Set(differences.map(({ query }) => query)).size;
  console.log(`${differing} of ${Object.keys(current).length} statements differ from ${hash}: ${counts.join(", ")}`);
  return differing === 0 ? 0 : 1;
}

enableCompileCache();
const [commit, ...others] = positionals;
if (commit === undefined || others.length > 0) {
  process.stderr.write(USAGE);
  process.exitCode = 2;
} else {
  process.exitCode = await compareWith(commit);
}
