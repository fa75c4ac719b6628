import { join } from "node:path";
import { RingtideError } from "../../errors.ts";
import { PLATFORM, type Platform } from "./platform.ts";

/** Throws on Windows, where Node.js cannot be a service without a wrapper. `home` is the root of the installation. */
export function requireServiceSupport(home: string, platform: Platform = PLATFORM): void {
  if (platform !== "windows") return;
  throw new RingtideError(
    "SETUP_FAILED",
    `this command installs systemd services, which Windows does not have: to run a node as a service with WinSW, follow the steps in ${join(home, "conf/winsw/ringtide.xml")} (untested)`,
  );
}
