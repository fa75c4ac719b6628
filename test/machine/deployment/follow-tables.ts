import pg from "pg";
import { Machine, prepareSite } from "./machine.ts";
import { INSTALL_ARCHIVE, INSTALL_ENGINES } from "./page.ts";
import { check, say } from "./steps.ts";

/* Installs the service of docs/tables.md beside a node. */

const SETUP = "ringtide setup tables -h 10.0.0.1 --files '/srv/our lists'";
const TLS = "--listen-cert certs/10.0.0.1.crt --listen-key certs/10.0.0.1.key";

prepareSite();
const machine = new Machine("10.0.0.1");
const fails = async (script: string, message: string): Promise<void> => {
  const out = await machine.run(`! ${script} 2>&1`);
  check(`${script} says "${message}"`, out.includes(message) || out, true);
};
await machine.boot();
await machine.run(`
  ${INSTALL_ARCHIVE}
  (umask 077; echo secret-password >password; mkdir '/srv/our lists')
  printf 'pump,maker\\np1,Acme\\n' >'/srv/our lists/assets.csv'
  ringtide setup node 10.0.0.1 --password-file password
  ringtide certs 10.0.0.1`);
await fails(SETUP, "-linux-x64.tar.gz in /opt");
await machine.run(INSTALL_ENGINES);
await fails(SETUP, "cannot read /srv/our lists");
await machine.run("chmod -R a+rX '/srv/our lists'");
await fails(`${SETUP} --listen 10.0.0.1:8086`, "ADDRESS_IN_USE");
say(await machine.run(`${SETUP} --listen 10.0.0.1:15432 ${TLS}`));
await fails("runuser -u ringtide-tables ls /var/lib/ringtide", "Permission denied");

const host = machine.address;
const ssl = { host, ca: await machine.run("cat certs/ca.crt") };
const client = new pg.Client({
  host,
  port: 15432,
  user: "root",
  password: "secret-password",
  database: "ringtide",
  ssl,
});
await client.connect();
check("DuckDB runs", (await client.query("SELECT maker FROM assets")).rows[0].maker, "Acme");
check("PGlite runs", (await client.query("SELECT 1 FROM pg_tables WHERE tablename = 'assets'")).rowCount, 1);
await client.end();
say("the gateway has served a client");
process.exit(); // this ends the machine with its namespaces
