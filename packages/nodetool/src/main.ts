import { config } from "./config.ts";
import { confirmTime } from "./confirm-time.ts";
import { disks } from "./disks.ts";
import { doctor } from "./doctor.ts";
import { drain } from "./drain.ts";
import { forceQuorum } from "./force-quorum.ts";
import { groups } from "./groups.ts";
import { host } from "./host.ts";
import { inspect } from "./inspect.ts";
import { keep } from "./keep.ts";
import { leaderSites } from "./leader-sites.ts";
import { log } from "./log.ts";
import { logview } from "./logview.ts";
import { maintenance } from "./maintenance.ts";
import { moveDisk } from "./move-disk.ts";
import { moves } from "./moves.ts";
import { mqttRule, mqttTest } from "./mqtt.ts";
import { readOriginalForms } from "./original-forms.ts";
import { partition } from "./partition.ts";
import { protocols } from "./protocols.ts";
import { queries } from "./queries.ts";
import { remove } from "./remove.ts";
import { repair } from "./repair.ts";
import { replicas } from "./replicas.ts";
import { ring } from "./ring.ts";
import { slots } from "./slots.ts";
import { status } from "./status.ts";
import { sync } from "./sync.ts";
import { runTool } from "./tool.ts";
import { transferLeader } from "./transfer-leader.ts";
import { usage } from "./usage.ts";
import { verify } from "./verify.ts";
import { wait } from "./wait.ts";

runTool({
  script: "nodetool.sh",
  summary: "Inspect and administer a Ringtide cluster through one of its nodes.",
  commands: [
    status,
    doctor,
    wait,
    protocols,
    mqttRule,
    mqttTest,
    queries,
    usage,
    disks,
    verify,
    repair,
    ring,
    slots,
    groups,
    host,
    partition,
    logview,
    log,
    inspect,
    config,
    moves,
    moveDisk,
    remove,
    keep,
    replicas,
    maintenance,
    confirmTime,
    drain,
    transferLeader,
    leaderSites,
    forceQuorum,
    sync,
  ],
  options: { full: { type: "boolean", describe: "with status, show all ports and log positions (110 columns)" } },
  examples: [
    ["$0 status", "show the status via the node in conf/, or a seed if that node is down"],
    ["$0 -h 10.0.0.7 -p 55560 --format json ring", "print the ring as JSON"],
    ["$0 host -p root.home.kitchen", "show the nodes that store a device"],
    ["$0 remove 10.0.0.9 9003", "remove the node with that host and meta port"],
  ],
  prepare: readOriginalForms,
});
