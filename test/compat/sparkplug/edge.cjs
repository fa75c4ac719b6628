// An edge node of sparkplug-client. Arguments: the broker's port, and a file with the steps to publish.
const { readFileSync } = require("node:fs");
const { createRequire } = require("node:module");
const { join } = require("node:path");
const { setTimeout: sleep } = require("node:timers/promises");

const { newClient } = createRequire(join(process.cwd(), "package.json"))("sparkplug-client");
const [port, file] = process.argv.slice(2);
const client = newClient({
  serverUrl: `tcp://127.0.0.1:${port}`,
  username: "",
  password: "",
  groupId: "Plant",
  edgeNode: "npm",
  clientId: "npm",
  version: "spBv1.0",
});

client.once("birth", async () => {
  for (const { isBirth, metrics } of JSON.parse(readFileSync(file, "utf8"))) {
    if (isBirth) {
      client.publishNodeBirth({ timestamp: Date.now(), metrics: [] });
      client.publishDeviceBirth("press", { timestamp: Date.now(), metrics });
    } else client.publishDeviceData("press", { timestamp: Date.now(), metrics });
    await sleep(20);
  }
});
