import type { UpgradeCase } from "../rolling/upgrade-case.ts";

export const UPGRADE_CASES: readonly UpgradeCase[] = [];
