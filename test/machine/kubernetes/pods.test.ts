import { readFileSync } from "node:fs";
import type { StatusReport } from "@ringtide/client";
import { eventually } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { canTest } from "../../robustness/support/capabilities.ts";
import { Pods, STORE } from "./pods.ts";
import { hasTools, MANIFESTS } from "./tools.ts";

const WHAT = "the pods of the manifests";
const MOST_MS = 300_000;
const SEEDS = [0, 1, 2];
const FIRST_PASSWORD = "from the secret";
/** Enough devices for every group to own some. */
const DEVICES = Array.from({ length: 12 }, (_, i) => `root.pods.d${i}`);

/** Follows docs/kubernetes.md. Each test continues with the cluster that the previous one left. */
describe.runIf(hasTools(WHAT, "kustomize") && canTest(WHAT, "namespaces"))(WHAT, { timeout: MOST_MS }, () => {
  let pods: Pods;
  let password = FIRST_PASSWORD;
  let rounds = 0;
  beforeAll(async () => {
    pods = new Pods();
    await pods.open();
    pods.secrets.set("ringtide", {
      "root-password": `${FIRST_PASSWORD}\n`,
      "internal-secret": `${"0123abcd".repeat(8)}\n`,
    });
    pods.apply("base");
  });
  afterAll(() => pods?.close());

  /** Runs `ringtide` in a pod, as root. Returns its output. */
  async function ringtide(pod: number, ...words: readonly string[]): Promise<string> {
    const { code, out, err } = await pods.exec(pod, "env", `RINGTIDE_PASSWORD=${password}`, "ringtide", ...words);
    if (code !== 0) throw new Error(`${words[0]} in pod ${pod}: ${err}`);
    return out;
  }

  const sql = (pod: number, statements: readonly string[]) =>
    ringtide(pod, "sql", "--format", "csv", ...statements.flatMap((one) => ["-e", one]));

  async function write(pod: number): Promise<void> {
    rounds++;
    await sql(
      pod,
      DEVICES.map((device) => `INSERT INTO ${device}(time, value) VALUES (${rounds}, ${rounds})`),
    );
  }

  async function expectRows(pod: number): Promise<void> {
    const counts = await sql(
      pod,
      DEVICES.map((device) => `SELECT count(value) FROM ${device}`),
    );
    expect(counts.match(/^\d+$/gm)?.map(Number)).toEqual(DEVICES.map(() => rounds));
  }

  /** Waits until the members are these pods, and each of them has replicas that serve. */
  function whole(...ordinals: readonly number[]): Promise<void> {
    return eventually(
      `pods ${ordinals.join()} have all replicas`,
      async () => {
        const { nodes, groups } = JSON.parse(
          await ringtide(0, "nodetool", "--format", "json", "status"),
        ) as StatusReport;
        const data = groups.filter(({ group }) => group !== "meta").flatMap(({ replicas }) => replicas);
        return (
          nodes.length === ordinals.length &&
          nodes.every(({ node: id, alive }) => alive && data.some(({ node }) => node === id)) &&
          data.every(({ serves }) => serves === true)
        );
      },
      { limitMs: MOST_MS / 2 },
    );
  }

  it("three pods stay live until their names resolve, and then form a cluster that requires a login", async () => {
    pods.publish();
    for (const seed of SEEDS) await pods.start(seed);
    for (const seed of SEEDS) {
      await pods.probe(seed, "readinessProbe", /^503 .*does not resolve yet/);
      await pods.probe(seed, "livenessProbe", /^200 /);
    }
    pods.publish(...SEEDS);
    await pods.ready(...SEEDS);
    expect((await pods.exec(1, "ringtide", "nodetool", "status")).err).toMatch(/^UNAUTHENTICATED: /);
    await write(0);
    await expectRows(2);
    expect(await pods.exec(0, "sh", "-c", "id -u; touch /etc/file")).toMatchObject({ code: 1, out: "1000\n" });
  });

  it("a fourth joins, and gets replicas", async () => {
    await pods.start(3);
    await pods.probe(3, "readinessProbe", /^503 .*does not resolve yet/);
    pods.publish(...SEEDS, 3);
    await pods.ready(3);
    await whole(...SEEDS, 3);
    await expectRows(3);
  });

  it("pods stop cleanly one at a time, and restart with their rows and a changed password", async () => {
    password = "changed later";
    const changed = await pods.exec(0, "env", `RINGTIDE_NEW_PASSWORD=${password}`, "ringtide", "set-root-password");
    expect(changed).toMatchObject({ code: 0, err: "" });
    const [, askNode = ""] = /^ASK_NODE='(.*)'$/m.exec(readFileSync(`${MANIFESTS}/update.sh`, "utf8")) ?? [];
    for (const pod of [3, 2, 1, 0]) {
      await eventually(
        `pod ${pod} tells update.sh that it may stop`,
        async () => (await pods.exec(pod, "sh", "-c", askNode)).out === "safe to stop\n",
      );
      expect((await pods.stop(pod)).code).toBe(0);
      await pods.start(pod);
      await pods.ready(pod);
    }
    await write(3);
    await expectRows(0);
  });

  it("the cluster comes back after all pods were down", async () => {
    const all = [...SEEDS, 3];
    await Promise.all(all.map((pod) => pods.stop(pod)));
    for (const pod of all) await pods.start(pod);
    await pods.ready(...all);
    await expectRows(1);
  });

  it("the fourth is removed, and does not come back from its volume", async () => {
    expect(await ringtide(0, "remove", pods.hostOf(3), "9003")).toBe("removed\n");
    expect((await pods.ended(3)).code).toBe(0);
    await pods.start(3);
    expect(await pods.ended(3)).toMatchObject({ code: 1, err: expect.stringMatching(/^NODE_REMOVED: /) });
    await pods.lose(3);
    pods.publish(...SEEDS);
    await expectRows(1);
  });

  it("a seed without its volume is rejected until it is marked for replacement", async () => {
    await pods.lose(1);
    await pods.start(1);
    expect(await pods.ended(1)).toMatchObject({ code: 1, err: expect.stringMatching(/^ALREADY_FORMED: /) });
    pods.configMaps.set("ringtide-replace", { pod: "ringtide-1" });
    await pods.start(1);
    await pods.ready(1);
    await whole(...SEEDS);
    pods.configMaps.delete("ringtide-replace");
    expect((await pods.stop(1)).code).toBe(0);
    await pods.start(1);
    await pods.ready(1);
    await expectRows(1);
  });

  it("the job creates an encrypted backup, and pods with empty volumes restore it, with its password", async () => {
    await sql(0, [
      "CREATE USER backup 'a long password'",
      "GRANT USER backup PRIVILEGES MAINTAIN, READ_TIMESERIES ON root",
    ]);
    const dest = `${STORE}/plant`;
    pods.secrets.set("ringtide-backup", { DEST: dest, RINGTIDE_USER: "backup", RINGTIDE_PASSWORD: "a long password" });
    pods.secrets.set("ringtide-backup-key", { key: `${"5a".repeat(32)}\n` });
    expect(await pods.runJob()).toMatchObject({ code: 0 });
    expect((await pods.exec(0, "ringtide", "backup", "list", "--from", dest)).err).toContain("encrypted");

    for (const seed of SEEDS) await pods.lose(seed);
    pods.configMaps.set("ringtide-restore", { from: dest, backup: "1" });
    pods.apply("restore", "restored");
    pods.publish();
    for (const seed of SEEDS) await pods.start(seed);
    pods.publish(...SEEDS, 3);
    await pods.ready(...SEEDS);
    await expectRows(1);
    const first = await pods.exec(0, "env", `RINGTIDE_PASSWORD=${FIRST_PASSWORD}`, "ringtide", "nodetool", "status");
    expect(first.err).toMatch(/^UNAUTHENTICATED: /);
  });

  it("the init container skips an added pod and a used volume, and can be removed", async () => {
    await write(0);
    expect(await pods.start(3)).toEqual([{ code: 0, out: "", err: "" }]);
    await pods.ready(3);
    await whole(...SEEDS, 3);
    for (const folder of ["restore", "base"] as const) {
      pods.apply(folder, "restored");
      expect((await pods.stop(2)).code).toBe(0);
      await pods.start(2);
      await pods.ready(2);
      await expectRows(2);
    }
  });
});
