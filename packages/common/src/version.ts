/** The version of this build. `--version` prints it, and nodes exchange it. A test compares it with package.json. */
export const VERSION = "0.7.0";

/** The releases at which an upgrade can be held, with their cluster versions. */
export const HELD_VERSIONS: Readonly<Record<string, 4 | 5 | 6>> = { "0.4.0": 4, "0.5.0": 5, "0.6.0": 6 };
