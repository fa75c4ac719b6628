import { appendFileSync, writeFileSync } from "node:fs";
import { setTimeout } from "node:timers/promises";
import { describe, expect, it } from "vitest";
import { canTest } from "../robustness/support/capabilities.ts";
import { prints, Seeds } from "../support/seeds.ts";

const WAITS = "waiting for host names to resolve";
const READY = "ready: clients on";
/** Far below the 20 s or more for which gRPC's resolvers cache a failure. */
const SOON_MS = 10_000;
/** A joining node gives up on unresponsive members after 10 s. */
const BEYOND_RETRY_TIMEOUT_MS = 12_000;

const WITH_OWN_HOSTS =
  'mount --bind "$0/hosts" /etc/hosts && mount --bind "$0/nsswitch.conf" /etc/nsswitch.conf && exec "$@"';

/** Makes the nodes resolve names only through a hosts file that the test controls. */
function namesFor({ directory }: Seeds) {
  writeFileSync(`${directory}/nsswitch.conf`, "hosts: files\n");
  const forget = () => writeFileSync(`${directory}/hosts`, "");
  forget();
  return {
    through: ["unshare", "--mount", "sh", "-c", WITH_OWN_HOSTS, directory],
    publish: (name: string) => appendFileSync(`${directory}/hosts`, `127.0.0.1 ${name}\n`),
    forget,
  };
}

describe.runIf(canTest("host names that resolve late", "namespaces"))("a name that does not resolve yet", () => {
  it("makes a seed wait and report it; the seed continues soon after it resolves", async () => {
    const seeds = await Seeds.of(["a.test", "b.test"]);
    const { through, publish } = namesFor(seeds);
    const a = seeds.start(0, { through, flags: { bind_address: "127.0.0.1" } });
    // Without `bind_address`, this node cannot open a port until its name resolves.
    const b = seeds.start(1, { through });
    await seeds.says(0, "host name 'a.test' does not resolve yet");
    expect(await seeds.page(0, "/health")).toBe("200 the process works");
    await prints(b, WAITS);
    expect(b.out).toMatch(/"code":"HOST_UNRESOLVED".*'b\.test'/);

    publish("a.test");
    await seeds.says(0, "host name 'b.test' does not resolve yet");
    expect(await seeds.page(0, "/ready")).toMatch(/^503 .*no response from b\.test:/);

    publish("b.test");
    const since = performance.now();
    for (const node of [a, b]) await prints(node, '"message":"log recovered"');
    expect(performance.now() - since).toBeLessThan(SOON_MS);
    for (const node of [0, 1]) await seeds.says(node, "200 ready");
  });

  it("makes a joining node wait longer than it would for a member that is down", async () => {
    const seeds = await Seeds.of(["a.test", "b.test"], 1);
    const { through, publish } = namesFor(seeds);
    publish("b.test");
    const joining = seeds.start(1, { through, script: "add-node.sh" });
    await seeds.says(1, "host name 'a.test' does not resolve yet");
    await setTimeout(BEYOND_RETRY_TIMEOUT_MS);
    expect(joining.child.exitCode).toBeNull();
    publish("a.test");
    seeds.start(0, { through });
    await prints(joining, READY);
  });

  it("makes a restarting member wait if it is its own name; SIGTERM ends the wait cleanly", async () => {
    const seeds = await Seeds.of(["a.test"]);
    const { through, publish, forget } = namesFor(seeds);
    publish("a.test");
    const first = seeds.start(0, { through });
    await prints(first, READY);
    await first.end();
    forget();

    const impatient = await seeds.start(0, { through, flags: { formation_timeout_ms: 500 } }).finished();
    expect(impatient).toMatchObject({ code: 1, err: expect.stringMatching(/^HOST_UNRESOLVED: .*'a\.test'/) });
    const stopped = seeds.start(0, { through });
    await prints(stopped, WAITS);
    stopped.child.kill("SIGTERM");
    expect((await stopped.finished()).code).toBe(0);

    const patient = seeds.start(0, { through });
    await prints(patient, WAITS);
    publish("a.test");
    await prints(patient, READY);
  });

  it.each(["start-node.sh", "add-node.sh"] as const)("ends %s after formation_timeout_ms", async (script) => {
    const seeds = await Seeds.of(["a.test", "b.test"]);
    const { through, publish } = namesFor(seeds);
    publish("a.test");
    const ended = await seeds.start(0, { through, script, flags: { formation_timeout_ms: 5000 } }).finished();
    expect(ended).toMatchObject({
      code: 1,
      err: expect.stringMatching(/^HOST_UNRESOLVED: host name 'b\.test' .*formation_timeout_ms \(5000 ms\)/),
    });
  });
});
