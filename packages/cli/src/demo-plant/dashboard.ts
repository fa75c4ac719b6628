import type { OperatorCommand } from "@ringtide/client";
import { DATABASE } from "./plant.ts";

const OVEN = `${DATABASE}.oven2`;

/** The plant has fixed dates, so the range is fixed too. It ends while the second oven overheats. */
export const SAVE_DASHBOARD: OperatorCommand = {
  do: "saveDashboard",
  id: "demo-plant",
  revision: 0,
  dashboard: {
    name: "Demo plant",
    range: { fromMs: Date.parse("2025-03-27T05:00+01:00"), toMs: Date.parse("2025-03-27T13:45+01:00") },
    panels: [
      { title: "Oven 2: temperature", kind: "value", sql: `SELECT temperature FROM ${OVEN}`, high: 95 },
      { title: "Oven 2: state", kind: "value", sql: `SELECT state FROM ${OVEN}`, staleAfterMs: 0 },
      { title: "Oven 2: batch", kind: "value", sql: `SELECT batch FROM ${OVEN}`, staleAfterMs: 0 },
      { title: "Oven 2: energy", kind: "value", sql: `SELECT consumption(kwh) AS energy FROM ${OVEN}`, decimals: 0 },
      { title: "Oven temperatures", kind: "plot", sql: `SELECT temperature FROM ${DATABASE}.oven1, ${OVEN}` },
      { title: "Machine states", kind: "plot", sql: `SELECT state FROM ${DATABASE}.*`, staleAfterMs: 0 },
      {
        title: "Press 1: pressure",
        kind: "plot",
        sql: `SELECT pressure FROM ${DATABASE}.press1`,
        lines: "steps",
        staleAfterMs: 0,
      },
      {
        title: "Top five energy consumers",
        kind: "plot",
        sql: `SELECT consumption(kwh) AS energy FROM ${DATABASE}.* ORDER BY energy DESC LIMIT 5 ALIGN BY DEVICE`,
      },
      {
        title: "Production lines",
        kind: "table",
        sql: `SELECT increase(parts, 'rollover'='65536') AS produced, consumption(kwh) AS energy, max(temperature) AS peak\nFROM ${DATABASE}.* ALIGN BY TAGS(line)`,
        isWide: true,
        decimals: 0,
      },
    ],
  },
};
