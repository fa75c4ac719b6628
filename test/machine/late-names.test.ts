import { appendFileSync, writeFileSync } from "node:fs";
import { setTimeout } from "node:timers/promises";
import { describe, expect, it } from "vitest";
import { canTest } from "../robustness/support/capabilities.ts";
import { nodesOn } from "../support/nodes.ts";

const WAITS = "waiting for host names to resolve";
const READY = "ready: clients on";
/** Far below the 20 s or more for which gRPC's resolvers cache a failure. */
const SOON_MS = 10_000;
/** A joining node gives up on unresponsive members after 10 s. */
const BEYOND_RETRY_TIMEOUT_MS = 12_000;

const WITH_OWN_HOSTS =
  'mount --bind "$0/hosts" /etc/hosts && mount --bind "$0/nsswitch.conf" /etc/nsswitch.conf && exec "$@"';

/** Makes the nodes resolve names only through a hosts file that the test controls. */
function namesFor(directory: string) {
  writeFileSync(`${directory}/nsswitch.conf`, "hosts: files\n");
  const forget = () => writeFileSync(`${directory}/hosts`, "");
  forget();
  return {
    command: ["unshare", "--mount", "sh", "-c", WITH_OWN_HOSTS, directory],
    publish: (name: string) => appendFileSync(`${directory}/hosts`, `127.0.0.1 ${name}\n`),
    forget,
  };
}

describe.runIf(canTest("host names that resolve late", "namespaces"))("a name that does not resolve yet", () => {
  it("makes a seed wait and report it; the seed continues soon after it resolves", async () => {
    const { directory, nodes } = await nodesOn(["a.test", "b.test"]);
    const [a, b] = nodes;
    const { command, publish } = namesFor(directory);
    a.startWith({ command, settings: { bind_address: "127.0.0.1" } });
    // Without `bind_address`, this node cannot open a port until its name resolves.
    b.startWith({ command });
    await a.reportsReadiness("host name 'a.test' does not resolve yet");
    expect(await a.page("/health")).toBe("200 the process works");
    await b.prints(WAITS);
    expect(b.log).toMatch(/"code":"HOST_UNRESOLVED".*'b\.test'/);

    publish("a.test");
    await a.reportsReadiness("host name 'b.test' does not resolve yet");
    expect(await a.page("/ready")).toMatch(/^503 .*no response from b\.test:/);

    publish("b.test");
    const since = performance.now();
    for (const node of [a, b]) await node.prints('"message":"log recovered"');
    expect(performance.now() - since).toBeLessThan(SOON_MS);
    for (const node of nodes) await node.reportsReadiness("200 ready");
  });

  it("makes a joining node wait longer than it would for a member that is down", async () => {
    const { directory, nodes } = await nodesOn(["a.test", "b.test"], 1);
    const [a, b] = nodes;
    const { command, publish } = namesFor(directory);
    publish("b.test");
    b.startWith({ command });
    await b.reportsReadiness("host name 'a.test' does not resolve yet");
    await setTimeout(BEYOND_RETRY_TIMEOUT_MS);
    expect(b.isRunning).toBe(true);
    publish("a.test");
    a.startWith({ command });
    await b.prints(READY);
  });

  it("makes a restarting member wait if it is its own name; SIGTERM ends the wait cleanly", async () => {
    const { directory, nodes } = await nodesOn(["a.test"]);
    const [a] = nodes;
    const { command, publish, forget } = namesFor(directory);
    publish("a.test");
    a.startWith({ command });
    await a.prints(READY);
    await a.kill();
    forget();

    const impatient = await a.runToExit({ command, settings: { formation_timeout_ms: "500" } });
    expect(impatient).toMatchObject({ code: 1, err: expect.stringMatching(/^HOST_UNRESOLVED: .*'a\.test'/) });
    a.startWith({ command });
    await a.prints(WAITS);
    await a.stop();

    a.startWith({ command });
    await a.prints(WAITS);
    publish("a.test");
    await a.prints(READY);
  });

  it.each(["start-node.sh", "add-node.sh"])("ends %s after formation_timeout_ms", async (script) => {
    const { directory, nodes } = await nodesOn(["a.test", "b.test"]);
    const [a] = nodes;
    const { command, publish } = namesFor(directory);
    publish("a.test");
    const ended = await a.runToExit({
      command,
      joins: script === "add-node.sh",
      settings: { formation_timeout_ms: "5000" },
    });
    expect(ended).toMatchObject({
      code: 1,
      err: expect.stringMatching(/^HOST_UNRESOLVED: host name 'b\.test' .*formation_timeout_ms \(5000 ms\)/),
    });
  });
});
