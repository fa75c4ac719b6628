import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { PROJECT } from "../../../support/scripts.ts";

export const CONF = `${PROJECT}/conf/monitoring`;

export const read = (path: string): string => readFileSync(path, "utf8");

export interface Metric {
  readonly name: string;
  readonly type: string;
  readonly help: string;
  readonly labels: readonly string[];
}

/** Parses the metrics of a page in Prometheus' text format. */
export function metricsOf(page: string): Metric[] {
  return Array.from(page.matchAll(/^# HELP (\S+) (.*)\n# TYPE \S+ (\S+)$/gm), ([, name = "", help = "", type = ""]) => {
    const samples = page.matchAll(new RegExp(`^${name}(?:_bucket)?\\{(.*)\\} `, "gm"));
    const labels = Array.from(samples, ([, all = ""]) =>
      Array.from(all.matchAll(/(\w+)="/g), ([, label = ""]) => label),
    );
    return { name, type, help, labels: [...new Set(labels.flat())].filter((label) => label !== "le") };
  });
}

/** The registered names of all metrics that a text mentions. */
export function namesIn(text: string): string[] {
  const names = Array.from(text.matchAll(/\b(?:ringtide|process)_[a-z_]+\b/g), ([name]) => name);
  return [...new Set(names.map((name) => name.replace(/_(?:bucket|count|sum)$/, "")))];
}

/** Returns the dashboard's expressions, with Grafana's variables filled in. */
export function boardExpressions(): string[] {
  const board = JSON.parse(read(`${CONF}/ringtide-board.json`)) as { panels: { targets: { expr: string }[] }[] };
  return board.panels.flatMap(({ targets }) =>
    targets.map(({ expr }) =>
      expr.replaceAll("$__rate_interval", "1m").replaceAll("$job", "ringtide").replaceAll("$instance", ".*"),
    ),
  );
}

/** False when promtool is not installed. Its tests are then skipped, with a warning. */
export function hasPromtool(): boolean {
  if (spawnSync("promtool", ["--version"]).status === 0) return true;
  console.warn(
    "SKIPPED: Prometheus' own checks of metrics, alerts and board; they need promtool (Debian package prometheus)",
  );
  return false;
}

/** Runs promtool. Returns its output if it fails, and "" otherwise. */
export function promtool(args: readonly string[], input = ""): string {
  const { status, stdout, stderr } = spawnSync("promtool", args, { input, encoding: "utf8" });
  return status === 0 ? "" : `${stdout}${stderr}`;
}

/** The sections of the manual's list of metrics, each with a pattern for the names after `ringtide_`. */
const SUBJECTS: Readonly<Record<string, RegExp>> = {
  Node: /^(?:process|build|clocks?|main_loop|memory|ready|series|task|tenant)(?:_|$)/,
  "Requests and connections":
    /^(?:certificate|client|connections|failed|insert|net|peer|protocol|read_|scan|sessions|shed|statement)/,
  Replication: /^(?:group|link|member|node|older|replica|site|snapshots|states|tolerable|under)/,
  Storage: /^(?:compaction|damaged|data|disk|engine|expired|oldest|raftlog|repair|scrub)/,
  "Alert rules and backups": /^(?:alert|backup)/,
  "Sync, export and subscriptions": /^(?:copy|source|export|subscription)/,
};

function subjectOf({ name }: Metric): string {
  const found = Object.entries(SUBJECTS).find(([, pattern]) => pattern.test(name.replace("ringtide_", "")));
  if (found === undefined) throw new Error(`${name} matches no section of the manual: extend SUBJECTS`);
  return found[0];
}

/** The manual says once which names are counters, and which metrics cover only the groups that the node leads. */
function metricItem({ name, type, labels, help }: Metric): string {
  const selector = labels.length === 0 ? name : `${name}{${labels.join(",")}}`;
  const impliedType = name.endsWith("_total") ? "counter" : "gauge";
  const remark = type === impliedType ? "" : ` (${type})`;
  return `- \`${selector}\`${remark}: ${help.replace(" (groups that this node leads)", "")}`;
}

/** The metrics in the manual, by subject. */
export function metricList(metrics: readonly Metric[]): string {
  const sorted = metrics.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  const sections = Object.keys(SUBJECTS).map((title) => {
    const items = sorted.filter((metric) => subjectOf(metric) === title).map(metricItem);
    return `### ${title}\n\n${items.join("\n")}`;
  });
  return sections.join("\n\n");
}
