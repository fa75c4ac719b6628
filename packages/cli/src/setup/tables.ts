import { resolve } from "node:path";
import { RingtideError, sleep } from "@ringtide/common";
import { holdingClock } from "@ringtide/common/node";
import { print } from "@ringtide/program";
import { gatewayOptionsOf, READY, requireEngines, TABLES_FLAGS, type TablesFlags } from "../tables/flags.ts";
import {
  addSystemUser,
  checkDirectory,
  command,
  installUnit,
  invalid,
  outputOf,
  propertyOf,
  realPathOf,
  requireSystemd,
  setDropIn,
  succeeds,
} from "./system.ts";

const UNIT = "ringtide-tables.service";
/** Not the node's user, who can read the data files and the owner key. */
const USER = "ringtide-tables";
/** systemd gives the service copies of these files, so that the originals can stay private. */
const CREDENTIALS = ["tls-ca", "listen-cert", "listen-key"];
const MAX_WAIT_MS = 60_000;
const POLL_MS = 200;

/** Installs the tables gateway as a service with these flags, and starts or restarts it. */
export async function setUpTables(flags: TablesFlags): Promise<void> {
  const { filesDir } = gatewayOptionsOf(flags);
  const files = filesDir && realPathOf(filesDir);
  if (files !== undefined) checkDirectory(files);
  const dropIn = dropInOf({ ...flags, files, "tls-ca": flags.tlsCa ?? process.env["RINGTIDE_TLS_CA"] });
  requireSystemd();
  requireEngines();
  addSystemUser(USER, "/nonexistent");
  if (files !== undefined && !succeeds("runuser", "-u", USER, "--", "ls", `${files}/.`))
    throw invalid(`the system user ${USER} cannot read ${files}: change its permissions, or choose another directory`);
  installUnit(UNIT);
  setDropIn(UNIT, "flags", dropIn);
  command("systemctl", "daemon-reload");
  command("systemctl", "enable", UNIT);
  command("systemctl", "restart", UNIT);
  const invocation = propertyOf(UNIT, "InvocationID");
  const deadlineMs = holdingClock.monotonicMs() + MAX_WAIT_MS;
  while (!outputOf(invocation).includes(READY)) {
    if (propertyOf(UNIT, "SubState") !== "running" || holdingClock.monotonicMs() > deadlineMs) {
      command("systemctl", "disable", "--now", UNIT);
      throw new RingtideError("SETUP_FAILED", `the gateway did not start: ${outputOf(invocation)}`);
    }
    await sleep(holdingClock, POLL_MS);
  }
  for (const line of outputOf(invocation).split("\n")) print(line);
  print("The service ringtide-tables is running, and starts with the machine.");
}

function dropInOf(flags: TablesFlags): string {
  const words = ["ExecStart=ringtide tables"];
  const credentials: string[] = [];
  for (const [name, flag] of Object.entries(TABLES_FLAGS)) {
    const value = flags[name as keyof typeof TABLES_FLAGS];
    if (value === undefined || value === "" || ("default" in flag && value === flag.default)) continue;
    const isCredential = CREDENTIALS.includes(name);
    const text = isCredential ? resolve(String(value)) : String(value);
    if (/["\\%$\p{Cc}]/u.test(text)) throw invalid(`--${name}: a service cannot take a value with ", \\, % or $`);
    if (isCredential) credentials.push(`LoadCredential=${name}:${text}`);
    words.push(`"--${name}=${isCredential ? `\${CREDENTIALS_DIRECTORY}/${name}` : text}"`);
  }
  return ["[Service]", ...credentials, "ExecStart=", words.join(" "), ""].join("\n");
}
