import { hostname } from "node:os";
import { asRingtideError, RingtideError } from "@ringtide/common";
import { hasFileModes, holdingClock } from "@ringtide/common/node";
import { systemHttp } from "@ringtide/common/node/http";
import { systemMailer } from "@ringtide/common/node/mail";
import { print, runProgram } from "@ringtide/program";
import { isWorkflow, NodeReceivers, parseReceivers, type ReceiversConfig, withReceiver } from "@ringtide/session";
import { invalid } from "../setup/system.ts";
import { locate, readText, writeText } from "./file.ts";
import { entryOf, parseFlags } from "./flags.ts";

async function run(argv: readonly string[]): Promise<void> {
  const flags = await parseFlags(argv);
  const { name } = flags;
  const location = locate(flags.dir, flags.file);
  const { file } = location;
  const before = readText(location);
  if (parseReceivers(before).has(name) && !flags.replace)
    throw invalid(`${file} already has the receiver ${name}: use --replace, or another name`);
  const text = withReceiver(before, name, await entryOf(flags));
  const receivers = parseReceivers(text);
  if (flags.test) await sendTest(name, { file, receivers });
  if (readText(location) !== before) throw invalid(`${file} has changed meanwhile: run the command again`);
  const { mode, uid, wasPublic } = await writeText(location, text);
  const access = hasFileModes() ? `mode ${mode.toString(8)}, user ID ${uid}` : "for its owner and administrators";
  print(`Saved the receiver ${name} in ${file} (${access}). A node that can read this file needs no restart.`);
  if (wasPublic)
    print("Other users can no longer read the file. If the node runs as another user, make that user its owner.");
  const receiver = receivers.get(name);
  if (receiver?.kind === "webhook" && receiver.urls.some(isWorkflow))
    print(
      "If this workflow posts to Teams, use the kind teams: a webhook can exceed its rate limit and lose messages.",
    );
  if (location.isShared) return;
  print("A rule can run on any node. Copy this file to all other nodes, or run this command there.");
}

async function sendTest(name: string, config: ReceiversConfig): Promise<void> {
  const receivers = new NodeReceivers({
    http: systemHttp,
    mailer: systemMailer,
    clock: holdingClock,
    clusterName: hostname(),
    nowMs: () => holdingClock.wallMs(),
    config: () => config,
  });
  const { signal } = new AbortController();
  const startsAtMs = holdingClock.wallMs();
  const annotations = { reason: `test of the receiver ${name}` };
  const alert = { name: "RingtideTest", instance: { test: "true" }, labels: {}, annotations, startsAtMs };
  try {
    const deliveries = await receivers.send(name, [alert], signal);
    const errors = deliveries.flatMap(({ error }) => error ?? []);
    if (errors.length > 0) throw new RingtideError("NET_UNREACHABLE", errors.join("; "));
    // The program behind a webhook may keep an incident open.
    if (receivers.kind(name) === "webhook") await receivers.send(name, [{ ...alert, endsAtMs: startsAtMs }], signal);
    for (const { target, status } of deliveries)
      print(`${target} accepted the test alert with status ${status}. Check that it has arrived.`);
  } catch (error) {
    const { message } = asRingtideError(error);
    throw new RingtideError("ALERT_NOT_DELIVERED", `${message}. Nothing was saved; --no-test skips this test`);
  }
}

void runProgram(run);
