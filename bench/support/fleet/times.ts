export const START_MS = Date.UTC(2016, 0, 1);
export const STEP_MS = 10_000;
export const MINUTE_MS = 60_000;
export const HOUR_MS = 60 * MINUTE_MS;
