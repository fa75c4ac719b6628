import type { UpgradeCase } from "../rolling/upgrade-case.ts";
import { CONSOLE_IMPORTS } from "./console-imports.ts";
import { CONSOLE_LOGINS } from "./console-logins.ts";
import { CORRECTED_MEANINGS } from "./corrected-meanings.ts";
import { LATE_ALERTS } from "./late-alerts.ts";
import { NUMBERED_PATHS } from "./numbered-paths.ts";
import { OTHER_MACHINES } from "./other-machines.ts";
import { PARAMETERS } from "./parameters.ts";
import { REASSIGNED_QUERIES } from "./reassigned-queries.ts";
import { REPAIRED_QUERIES } from "./repaired-queries.ts";
import { REWRITTEN_STATEMENTS } from "./rewritten-statements.ts";
import { SPARKPLUG } from "./sparkplug.ts";
import { SUBSCRIPTIONS } from "./subscriptions.ts";
import { TAG_GROUPS } from "./tag-groups.ts";
import { TOKENS } from "./tokens.ts";

export const UPGRADE_CASES: readonly UpgradeCase[] = [
  CONSOLE_IMPORTS,
  CONSOLE_LOGINS,
  CORRECTED_MEANINGS,
  LATE_ALERTS,
  NUMBERED_PATHS,
  OTHER_MACHINES,
  PARAMETERS,
  REASSIGNED_QUERIES,
  REPAIRED_QUERIES,
  REWRITTEN_STATEMENTS,
  SPARKPLUG,
  SUBSCRIPTIONS,
  TAG_GROUPS,
  TOKENS,
];
