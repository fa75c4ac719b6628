import { eventually } from "@ringtide/testkit/testing";
import type { Machine } from "./machine.ts";
import type { Page } from "./page.ts";
import { say } from "./steps.ts";

const DIRECTORY = "/var/log/ringtide";
/** Makes a running node log a line, by sending HTTP/1 to its client port, which does not support it. */
const CAUSE_A_LINE = (host: string) =>
  `(exec 3<>/dev/tcp/${host}/55560 && printf 'GET / HTTP/1.0\\r\\n\\r\\n' >&3) 2>/dev/null || true`;
const ROTATIONS = 3;
/** How long the node may take to start. Once running, it checks its log file every second. */
const MOST_MS = 60_000;

/** Configures the service to log to a file, as the page describes, and rotates the file. */
export async function logToFile(machine: Machine, page: Page): Promise<void> {
  const [directory = "", rotate = ""] = page.blocks("Logs");
  const [settings = ""] = page.blocks("Logs", "ini");
  const dropIns = "/etc/systemd/system/ringtide.service.d";
  await machine.run(directory);
  await machine.run(`mkdir -p ${dropIns} && cat >${dropIns}/override.conf <<'END'\n${settings}END`); // systemctl edit
  await machine.run("systemctl daemon-reload && systemctl restart ringtide");
  say(`${machine.address} logs to a file`);
  if ((await machine.run("type -P logrotate || true")) === "") {
    say("SKIPPED: there is no logrotate to rotate the file");
    return;
  }
  await machine.run(rotate);
  for (let i = 1; i <= ROTATIONS; i++) {
    await eventually(
      "the node writes to the new file",
      async () => {
        await machine.run(CAUSE_A_LINE(machine.address));
        return (await machine.run(`wc -c <${DIRECTORY}/ringtide.log`)).trim() !== "0";
      },
      { limitMs: MOST_MS },
    );
    await machine.run("logrotate --force /etc/logrotate.d/ringtide");
  }
  const files = (await machine.run(`ls ${DIRECTORY}`)).trim().split("\n");
  const expected = ["ringtide.log", "ringtide.log.1", "ringtide.log.2.gz", "ringtide.log.3.gz"];
  if (files.join() !== expected.join()) throw new Error(`after ${ROTATIONS} rotations there are ${files.join()}`);
  say(`its log was rotated ${ROTATIONS} times`);
}
