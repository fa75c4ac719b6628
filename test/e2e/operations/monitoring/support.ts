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

/** The table of metrics in the manual. */
export function metricTable(metrics: readonly Metric[]): string {
  const rows = metrics
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
    .map(({ name, type, labels, help }) => `| \`${name}\` | ${type} | ${labels.join(", ")} | ${help} |`);
  return ["| metric | type | labels | |", "|---|---|---|---|", ...rows].join("\n");
}

/** The table of alerts in the manual: name, severity and meaning. */
export function alertTable(): string {
  const alerts = read(`${CONF}/ringtide-alerts.yml`).matchAll(
    /- alert: (\w+)\n[\s\S]*?severity: (\w+)[\s\S]*?summary: "(.*)"/g,
  );
  const rows = Array.from(alerts, ([, name = "", severity = "", summary = ""]) => {
    const text = summary.replace(/\{\{ \$(?:labels\.)?(\w+).*?\}\}/g, "_$1_");
    return `| ${name} | ${severity} | ${text} |`;
  });
  return ["| alert | severity | |", "|---|---|---|", ...rows].join("\n");
}
