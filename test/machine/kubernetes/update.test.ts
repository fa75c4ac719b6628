import { eventually } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ControlPlane } from "./control-plane.ts";
import { hasTools, MANIFESTS, render } from "./tools.ts";

const WHAT = "updates under Kubernetes' own controllers";
const TOOLS = ["kustomize", "kubectl", "etcd", "kube-apiserver", "kube-controller-manager"] as const;
const PODS = ["ringtide-0", "ringtide-1", "ringtide-2"];

/** Each test continues with the cluster that the previous one left. */
describe.runIf(hasTools(WHAT, ...TOOLS))(WHAT, () => {
  let kubernetes: ControlPlane;
  beforeAll(async () => {
    kubernetes = new ControlPlane();
    await kubernetes.start();
  });
  afterAll(() => kubernetes?.stop());

  const manifests = (tag: string) => render(`${MANIFESTS}/base`).replaceAll(/(ringtide):\d[\d.]+/g, `$1:${tag}`);
  const uids = () => kubernetes.pods().map(({ uid }) => uid);
  const outdated = () => kubernetes.pods().flatMap(({ name, isCurrent }) => (isCurrent ? [] : [name]));
  const replaced = (out: string) => Array.from(out.matchAll(/^replacing (\S+)$/gm), ([, name]) => name);

  async function startAll(): Promise<void> {
    await eventually("all pods exist before any is ready", () => kubernetes.pods().length === PODS.length);
    for (const name of PODS) kubernetes.report(name, true);
  }

  /** Runs update.sh, and reports each new pod as ready. `mostDown` is the peak number of pods that were down. */
  async function updateAll() {
    let mostDown = 0;
    const updating = kubernetes.update();
    await eventually("all pods are new and ready", () => {
      const pods = kubernetes.pods();
      mostDown = Math.max(mostDown, PODS.length - pods.filter(({ isReady }) => isReady).length);
      for (const { name, isReady, isCurrent } of pods) if (isCurrent && !isReady) kubernetes.report(name, true);
      return pods.length === PODS.length && pods.every(({ isReady, isCurrent }) => isReady && isCurrent);
    });
    const { code, out } = await updating;
    return { code, mostDown, replaced: replaced(out) };
  }

  it("starts all pods together, and updates the manifests of 0.3.0 without replacing a pod", async () => {
    // 0.3.0 set no update strategy, so the API server defaulted it to a rolling update.
    await kubernetes.apply(manifests("first").replace(/^ {2}updateStrategy:\n(?: {4}.*\n)+/m, ""));
    await startAll();
    const before = uids();
    await kubernetes.apply(manifests("first"));
    expect(uids()).toEqual(before);
  });

  it("replaces no pod automatically while another is down", async () => {
    const before = uids();
    kubernetes.report("ringtide-0", false);
    await kubernetes.apply(manifests("second"));
    expect(uids()).toEqual(before);
  });

  it("update.sh begins with the pod that is down, and waits while it stays down", async () => {
    expect(replaced((await kubernetes.update([], "not ready: ringtide-0")).out)).toEqual(["ringtide-0"]);
    const { code, err } = await kubernetes.update(["--namespace", "ringtide", "--timeout", "0"]);
    expect([code, err]).toEqual([1, expect.stringContaining("gave up after 0 s: not ready: ringtide-0")]);
    expect(outdated()).toEqual(["ringtide-1", "ringtide-2"]);
  });

  it("update.sh waits while all pods are ready, but a group needs the next one", async () => {
    kubernetes.report("ringtide-0", true);
    kubernetes.nodesAnswer("not safe to stop: meta would lose its majority");
    expect(replaced((await kubernetes.update([], "waiting: ringtide-2: not safe to stop: meta")).out)).toEqual([]);
    kubernetes.nodesAnswer("safe to stop");
  });

  it("update.sh respects the disruption budget", async () => {
    const allow = (count: number) =>
      kubernetes.kubectl(["patch", "pdb", "ringtide", "--type=merge", "-p", `{"spec":{"maxUnavailable":${count}}}`]);
    allow(0);
    expect(replaced((await kubernetes.update([], "disruption budget")).out)).toEqual([]);
    allow(1);
  });

  it("update.sh replaces the others one at a time", async () => {
    expect(await updateAll()).toEqual({ code: 0, mostDown: 1, replaced: ["ringtide-2", "ringtide-1"] });
  });

  it("a version that does not start takes down one pod, and applying the previous version restores it", async () => {
    await kubernetes.apply(manifests("broken"));
    expect(replaced((await kubernetes.update([], "not ready: ringtide-2")).out)).toEqual(["ringtide-2"]);
    kubernetes.report("ringtide-2", false);
    await kubernetes.apply(manifests("second"));
    expect(await updateAll()).toEqual({ code: 0, mostDown: 1, replaced: ["ringtide-2"] });
  });

  it("starts all pods together again after all were deleted", async () => {
    kubernetes.kubectl(["delete", "pods", "--all"]);
    await startAll();
    expect(await kubernetes.update()).toMatchObject({
      code: 0,
      out: expect.stringContaining("all 3 pods are up to date"),
    });
  });
});
