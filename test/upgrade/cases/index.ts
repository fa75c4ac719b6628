import type { UpgradeCase } from "../rolling/upgrade-case.ts";
import { alerts } from "./alerts.ts";
import { archives } from "./archives.ts";
import { composedClauses } from "./composed-clauses.ts";
import { dashboardCharts } from "./dashboard-charts.ts";
import { defaultPolicies } from "./default-policies.ts";
import { deletedRows } from "./deleted-rows.ts";
import { deviceTags } from "./device-tags.ts";
import { fleetComparisons } from "./fleet-comparisons.ts";
import { gzipResponses } from "./gzip-responses.ts";
import { heldGaps } from "./held-gaps.ts";
import { intoWildcards } from "./into-wildcards.ts";
import { leaderSites } from "./leader-sites.ts";
import { lines } from "./lines.ts";
import { meters } from "./meters.ts";
import { mixedTypes } from "./mixed-types.ts";
import { mqttDelivery } from "./mqtt-delivery.ts";
import { mqttRules } from "./mqtt-rules.ts";
import { numberTypes } from "./number-types.ts";
import { quotedNames } from "./quoted-names.ts";
import { storedQuotes } from "./stored-quotes.ts";

export const UPGRADE_CASES: readonly UpgradeCase[] = [
  alerts,
  archives,
  composedClauses,
  dashboardCharts,
  defaultPolicies,
  deletedRows,
  deviceTags,
  fleetComparisons,
  gzipResponses,
  heldGaps,
  intoWildcards,
  leaderSites,
  lines,
  meters,
  mixedTypes,
  mqttDelivery,
  mqttRules,
  numberTypes,
  quotedNames,
  storedQuotes,
];
