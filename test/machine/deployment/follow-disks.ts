import { eventually } from "@ringtide/testkit/testing";
import { Machine, prepareSite } from "./machine.ts";
import { INSTALL_ARCHIVE } from "./page.ts";
import { check, say } from "./steps.ts";

/* Sets up a node with a second disk and a privileged port, and follows "A disk is lost" in docs/disks.md. */

const READY = "http://10.0.0.1:8086/ping";

const statusOf = (url: string): Promise<number | undefined> =>
  fetch(url).then(
    ({ status }) => status,
    () => undefined,
  );

prepareSite();
const machine = new Machine("10.0.0.1");
await machine.boot();
await machine.run(`
  ${INSTALL_ARCHIVE}
  mkdir /srv/disk-2
  echo 'tmpfs /srv/disk-2 tmpfs nofail 0 0' >/etc/fstab
  systemctl daemon-reload && mount /srv/disk-2
  (umask 077; echo secret-password >password)
  ringtide setup node 10.0.0.1 --password-file password --set http_port=80 --set data_dirs=data,/srv/disk-2/ringtide`);
const consoleStatus = await statusOf("http://10.0.0.1/");
say(`the console on port 80: ${consoleStatus}`);
const after = await machine.run("systemctl show --property After ringtide");
check("the node starts after its disk is mounted", /srv-disk\S+2\.mount/.test(after), true);

await machine.run(`
  systemctl stop ringtide && umount /srv/disk-2
  sed -i 's/ tmpfs / unreadable /' /etc/fstab && systemctl daemon-reload
  sed -i 's|^data_dirs=.*|data_dirs=data|' /etc/ringtide/*.properties
  systemctl start ringtide`);
await eventually("the node serves", async () => (await statusOf(READY)) === 204);
say("the node runs without its lost disk");
process.exit(); // this ends the machine with its namespaces
