import { execFileSync } from "node:child_process";
import { eventually, letTimePass } from "@ringtide/testkit/testing";
import { Machine, prepareSite } from "./machine.ts";
import { INSTALL_ARCHIVE, Page } from "./page.ts";
import { askAsGrafana, asViewer, drawInConsole, readWithPandas, runTelegraf, sql } from "./plant-programs.ts";
import { check, say, shows } from "./steps.ts";

/*
 * Types docs/plant.md into containers, with the mistakes that a newcomer makes. It must run in its own network, mount and
 * PID namespaces, as site.ts starts it.
 */
const ROOT_PASSWORD = 'röot\'s $ecret "1"';
const ROOT = `root:${ROOT_PASSWORD}`;
const page = new Page("docs/plant.md");

async function type(machine: Machine, script: string, answer = ROOT_PASSWORD): Promise<string> {
  const { code, out } = await machine.type(script, answer);
  if (code !== 0) throw new Error(`exit code ${code} for ${script}\n${out}`);
  return out;
}

async function refuses(machine: Machine, script: string, advice: RegExp, answer = ROOT_PASSWORD): Promise<void> {
  const { code, out } = await machine.type(script, answer);
  shows(`refused with exit code ${code}`, code === 1 ? out : "", advice);
}

async function booted(address: string): Promise<Machine> {
  const machine = new Machine(address);
  await machine.boot();
  return machine;
}

async function install(machine: Machine): Promise<void> {
  const [archive = "", setup = ""] = page.blocks("Install").map((block) => block.trim());
  await refuses(
    machine,
    `${archive.split("\n")[0]?.replace("/opt", "~")}; ringtide-*/bin/${setup}`,
    /unpack the archive in \/opt/,
  );
  await type(machine, archive);
  await refuses(machine, `chmod o-x /opt/ringtide/; ${setup}`, /user ringtide cannot read .*chmod -R a\+rX/);
  await machine.run("chmod -R a+rX /opt/ringtide/");
  await refuses(machine, "ringtide setup node 10.0.0.9", /cannot listen on 10.0.0.9.* 10\.0\.0\.1/);
  await refuses(machine, `${setup} --set data_dirs=/usr`, /\/usr has other files/);
  await refuses(machine, `${setup} --set mqtt_prot=1884`, /mqtt_prot.*mqtt_port/);
  const broker = `/opt/ringtide/node_modules/.bin/node -e 'require("net").createServer().listen(1883, () => console.log("up"))'`;
  await refuses(machine, `coproc ${broker}; trap 'kill $!' EXIT; read <&$COPROC; ${setup}`, /1883.*--set mqtt_port/);
  shows(
    "setup prints",
    await type(machine, setup),
    /timestamp_precision=ns[\s\S]*New password[\s\S]*web console +http:\/\/10\.0\.0\.1:18080\//,
  );
  await refuses(machine, setup, /already has a configuration/);
  shows("without a password", await sql("root:root", "SHOW DATABASES"), /UNAUTHENTICATED/);
  check("files with the password", await machine.run("grep -rls ecret' ''\"1' /etc /var/lib/ringtide || true"), "");
}

async function createDatabases(machine: Machine): Promise<void> {
  const [shell = ""] = page.blocks("Create databases and users");
  const statements = ["Create databases and users", "Downsample (optional)"].flatMap((h) => page.blocks(h, "sql"));
  const { out } = await machine.type(shell, ROOT_PASSWORD, `${statements.join("")}exit`, "");
  check("statements that succeeded", out.match(/^ok, /gm)?.length, statements.join("").match(/;$/gm)?.length);
  check("raw rows expire", /root\.mqtt,\d/.test(await sql(ROOT, "SHOW ALL TTL")), false);
}

async function sendValues(machine: Machine): Promise<void> {
  const [publish = "", look = ""] = page.blocks("Send values");
  if ((await machine.run("type -P mosquitto_pub || true")) !== "") await type(machine, publish);
  else {
    say("SKIPPED: there is no mosquitto_pub");
    await sql(ROOT, "INSERT INTO root.mqtt.hall1.oven(time, temperature, state) VALUES (now(), 181.5, 'heating')");
  }
  await runTelegraf(page);
  shows("the last values", await type(machine, look, "viewer-password"), /oven\.temperature.*181\.5/);
}

/** The test cannot wait for the full hour, so it runs the page's queries with seconds for hours. */
async function checkMeans(): Promise<void> {
  const queries = page.blocks("Downsample (optional)", "sql").join("").split(";");
  const fast = queries.filter((text) => text.includes("BEGIN")).map((text) => text.replace(/\b(\d)h\b/g, "$1s"));
  for (const text of fast) await sql(ROOT, text.replace("_hourly", "_fast"));
  const means = () => asViewer("SELECT temperature FROM root.mqtt/hourly.hall1.oven");
  await eventually("a mean is written", async () => {
    await sql(ROOT, "INSERT INTO root.mqtt.hall1.oven(time, temperature, is_open) VALUES (now(), 181.5, true)");
    await letTimePass(500);
    return (await means()).includes("181.5");
  });
  await sql(ROOT, "DROP CONTINUOUS QUERY mqtt_fast");
  const [raw = "", hourly = ""] = await askAsGrafana(page);
  shows("Grafana's first panel", raw, /"device":"root\.mqtt\.hall1\.oven".*181\.5/);
  shows("Grafana's second panel", hourly, /"device":"root\.mqtt\/hourly\.hall1\.oven".*?181\.5/);
}

/** Backs the machine up, loses it, and returns its replacement. */
async function backUpAndRestore(machine: Machine): Promise<Machine> {
  const [backUp = "", restore = ""] = page.blocks("Back up every night");
  await refuses(machine, backUp, /\/mnt\/backup does not exist/);
  await refuses(machine, "ringtide setup backup /usr", /\/usr has other files/);
  await machine.run("mkdir /mnt/backup");
  shows("setup prints", await type(machine, backUp), /backed up to \S+ every day at 02:00[\s\S]*same file system/);
  await machine.shutDown();
  await machine.boot();
  // As for a backup that was due while the machine was off, the node may not serve yet.
  await machine.run("systemctl start ringtide-backup");
  shows("after a reboot", await machine.run("systemctl list-timers"), /02:00:00.*ringtide-backup\.timer/);
  await type(machine, `${backUp.trim()} --keep 9,10y`);
  shows("a second setup", await type(machine, `${backUp.trim()} --at 3:30`), /at 3:30, with --keep 9,10y/);
  const before = await asViewer("SELECT count(*) FROM root.**");
  await machine.run("systemctl stop ringtide; rm -r /var/lib/ringtide; systemctl start ringtide");
  await eventually("the node refuses an empty data directory", async () =>
    (await machine.run("journalctl -u ringtide")).includes("the data directory is empty"),
  );
  await machine.shutDown();
  await machine.unplug();

  const next = await booted(machine.address);
  const copy = `cp -r ${machine.root}/mnt/backup ${next.root}/mnt/ && cp ${machine.root}/etc/ringtide/backup.key ${next.root}/root/`;
  execFileSync("sh", ["-ec", `${copy}; ip neigh flush dev br0`]);
  await type(next, INSTALL_ARCHIVE);
  await refuses(next, restore.replace("backup.key", "/etc/machine-id"), /the restore failed/);
  const [setUp = ""] = restore.split("\n");
  await refuses(next, `${setUp} --backup 99 --without-ttl --accept-loss`, /backup 99[\s\S]*the restore failed/);
  await type(next, restore);
  check("the restored machine has all rows", (await asViewer("SELECT count(*) FROM root.**")) === before, true);
  shows("and the continuous queries", await sql(ROOT, "SHOW CONTINUOUS QUERIES"), /mqtt_hourly/);
  return next;
}

/** Sends a reading every 50 ms, without retries. The returned function stops that, and counts the responses. */
function keepSending(): () => Promise<{ sent: number; failed: string[] }> {
  const stop = new AbortController();
  const outcome = { sent: 0, failed: [] as string[] };
  const sending = (async () => {
    for (const began = Date.now(); !stop.signal.aborted; await letTimePass(50)) {
      const number = outcome.sent + outcome.failed.length;
      const response = await fetch("http://10.0.0.1:8086/write?db=telegraf&precision=ms", {
        method: "POST",
        headers: { authorization: "Token sensors:sensors-password" },
        body: `line,number=${number % 20} speed=1 ${began + number}`,
      });
      if (response.ok) outcome.sent++;
      else outcome.failed.push(await response.text());
    }
  })();
  return () => {
    stop.abort();
    return sending.then(() => outcome);
  };
}

const REMOVE_SETUP = "systemctl stop ringtide; mv /etc/ringtide/*.properties /root/";

/** Forms a cluster of one by mistake, and follows the messages until the machine is ready to join. */
async function forgetToJoin(machine: Machine, setup: string): Promise<void> {
  await type(machine, setup.replace(/ --join \S+/, ""));
  await refuses(machine, setup, /already has a configuration/);
  await machine.run(REMOVE_SETUP);
  await refuses(machine, setup, /\/var\/lib\/ringtide\/data has a cluster of its own/);
  await machine.run("mv /var/lib/ringtide/data /root/");
}

/** Repeats the setup on a member of the cluster. */
async function setUpAgain(first: Machine, secret: string): Promise<void> {
  await first.run(REMOVE_SETUP);
  for (const flags of ["", "--join 10.0.0.9"])
    await refuses(first, `ringtide setup node 10.0.0.1 ${flags}`, /cluster of 10.0.0.2, 10.0.0.3: use --join 10.0.0.2/);
  shows("a second setup", await type(first, "ringtide setup node 10.0.0.1 --join 10.0.0.2", secret), /keeps its rows/);
}

async function addTwoMachines(first: Machine): Promise<void> {
  const [printSecret = "", join = "", replicate = "", wait = "", replace = ""] = page.blocks("Add two machines");
  const doctor = wait.replace(" wait", " doctor");
  const others = [await booted("10.0.0.2"), await booted("10.0.0.3")];
  const stopSending = keepSending();
  const secret = (await type(first, printSecret)).trim();
  for (const machine of others) {
    const own = join.replace("10.0.0.2", machine.address);
    await type(machine, INSTALL_ARCHIVE);
    if (machine === others[0]) await refuses(machine, own, /did not start.*secret.*/, "guessed");
    else await forgetToJoin(machine, own);
    await type(machine, own, secret);
    say(`${machine.address} has joined`);
  }
  shows("doctor reminds", (await first.type(doctor, ROOT_PASSWORD)).out, /run: nodetool replicas 3/);
  await type(first, replicate);
  shows("wait prints", await type(first, wait), /writes survive the loss of 1 node/);
  await eventually("doctor finds no problem", async () => (await first.type(doctor, ROOT_PASSWORD)).code === 0);
  shows("doctor prints", await type(first, doctor), /nothing is wrong.*/);
  const { sent, failed } = await stopSending();
  check(`writes that failed, beside ${sent} that succeeded`, failed, []);
  await setUpAgain(first, secret);
  await eventually("the node is back", async () => (await first.type(doctor, ROOT_PASSWORD)).code === 0);
  await first.run("systemctl start ringtide-backup");

  await first.unplug();
  const insert = "INSERT INTO root.telegraf.line.after(time, speed) VALUES (now(), 1.0)";
  check("the error of a write without the first machine", await sql(ROOT, insert, "http://10.0.0.2:18080/"), "");
  await first.shutDown();
  const next = await booted(first.address);
  execFileSync("ip", ["neigh", "flush", "dev", "br0"]);
  await type(next, INSTALL_ARCHIVE + replace, secret);
  check(
    "units that would replace a node again",
    await next.run("grep -rl -e --replace /etc/systemd/system || true"),
    "",
  );
  await eventually("the new machine has its data", async () => (await next.type(doctor, ROOT_PASSWORD)).code === 0);
  const count = await sql(ROOT, "SELECT count(speed) FROM root.telegraf.line.** GROUP BY LEVEL = 2");
  check("readings lost at the end", sent + 1 - Number(count.trim().split("\n").at(-1)), 0);
}

prepareSite();
const machine = await booted("10.0.0.1");
await install(machine);
await createDatabases(machine);
await sendValues(machine);
await drawInConsole();
await checkMeans();
await readWithPandas(page);
shows("the export prints", await type(machine, page.blocks("Analyze in Python").join("")), /exported \d+ new/);
shows("its files", await machine.run("find /srv/parquet"), /root\.mqtt\/\S+\.parquet/);
check("files that the node does not own", await machine.run("find /var/lib/ringtide ! -user ringtide"), "");
await addTwoMachines(await backUpAndRestore(machine));
check("blocks of the page that were not run", page.unused(), []);
process.exit(); // this ends the machines with their namespaces
