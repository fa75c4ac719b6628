/** The version of this build. `--version` prints it, and nodes exchange it. A test compares it with package.json. */
export const VERSION = "0.5.0";
