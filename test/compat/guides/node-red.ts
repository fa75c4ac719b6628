import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePort } from "@ringtide/testkit/testing";
import { NODE_KIT } from "./kits.ts";
import { blockOf, Program, type Site } from "./site.ts";

export interface Flow {
  readonly service: Program;
  /** Presses the button of the flow's inject node. */
  readonly send: () => Promise<Program>;
}

/** Starts Node-RED, and deploys a flow of the guide as the editor does. */
export async function deployFlow(site: Site, name: string, heading: string): Promise<Flow> {
  const port = await freePort();
  const home = join(site.directory, name);
  mkdirSync(home);
  const settings = {
    uiHost: "127.0.0.1",
    uiPort: port,
    telemetry: { enabled: false, updateNotification: false },
    externalModules: { autoInstall: false, palette: { allowInstall: false, allowUpdate: false } },
    credentialSecret: false,
  };
  writeFileSync(join(home, "settings.js"), `module.exports = ${JSON.stringify(settings)}`);
  const main = join(NODE_KIT, "node_modules/node-red/red.js");
  const service = new Program([process.execPath, main, "--no-telemetry", "--userDir", home], home);
  await service.says(/Started flows[\s\S]*Server now running|Server now running[\s\S]*Started flows/);
  const post = async (path: string, body = "{}") => {
    const headers = { "content-type": "application/json" };
    const response = await fetch(`http://127.0.0.1:${port}${path}`, { method: "POST", headers, body });
    assert(response.ok, `${path}: ${response.status} ${await response.text()}`);
    return service;
  };
  service.output = "";
  await post("/flows", site.adapt(blockOf("node-red.md", heading), name));
  await service.says(heading === "MQTT" ? /Connected to broker/ : /Started flows/);
  return { send: () => post("/inject/reading"), service };
}
