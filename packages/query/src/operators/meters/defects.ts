/* The kinds of defects of a meter's readings. */

/**
 * The results of `meter_defect`. The first three are ignored readings, and the others are steps that do not count.
 * Replicas send these positions to the coordinator.
 */
export const DEFECTS = ["invalid", "spike", "dip", "drop", "jump", "gap"] as const;
export const INVALID = 0;
export const SPIKE = 1;
export const DIP = 2;
export const DROP = 3;
export const JUMP = 4;
export const GAP = 5;
export const ACCEPTED = 6;
