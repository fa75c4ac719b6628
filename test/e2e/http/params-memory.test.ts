import { isNodeRunning } from "@ringtide/cli";
import { expect, it, onTestFinished, vi } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";

const withParams = (q: string, params: string): string => `{"q": "${q}", "params": ${params}}`;
const IN_LIST = "SELECT v FROM root.a.d WHERE v IN ($v)";

/** Each is about as large as a body may be, or would become much larger. */
const BODIES = [
  withParams(IN_LIST, `{"v": [${"1,".repeat(2e6)}1]}`),
  withParams(IN_LIST, `{"v": [${"[],".repeat(1.3e6)}1]}`),
  withParams(IN_LIST, `{"v": [${"1,".repeat(190_000)}1]}`),
  withParams(IN_LIST, `{"v": ${"[".repeat(4e6)}}`),
  withParams(IN_LIST, `{"v": ${"9".repeat(4e6)}}`),
  withParams(IN_LIST, `{"v": "${"'".repeat(4e6)}"}`),
  withParams(IN_LIST, `{"v": "${"x".repeat(4e6)}`),
  withParams(IN_LIST, `{"v": {"path": "${"a.".repeat(2e6)}a"}}`),
  withParams(IN_LIST, `{"v": {"blob": "${"a".repeat(4e6)}"}}`),
  withParams(`SELECT ${"$v,".repeat(300_000)}`, `{"v": [${"1,".repeat(60_000)}1]}`),
  withParams(IN_LIST, `{"v": "${"x".repeat(5e6)}"}`),
];

it("a node with a small heap refuses oversized and malformed params, and loses no write meanwhile", async () => {
  vi.stubEnv("NODE_OPTIONS", `${process.env["NODE_OPTIONS"] ?? ""} --max-old-space-size=192`);
  const cluster = await startTestCluster({ nodes: 1 }).finally(() => vi.unstubAllEnvs());
  onTestFinished(() => endTestCluster(cluster));
  const post = (body: string) => fetch(`http://${cluster.nodes[0]?.http}/sql`, { method: "POST", body });

  let written = 0;
  const write = async (): Promise<void> => {
    const response = await post(withParams("INSERT INTO root.a.d(time, v) VALUES (?, 1)", `[${written++}]`));
    expect(response.status, await response.text()).toBe(200);
  };
  const refuse = async (body: string): Promise<void> => {
    const response = await post(body);
    const text = await response.text();
    expect([400, 413], text).toContain(response.status);
    expect(text).toMatch(/^\{"error":\{"code":"(?!INTERNAL)\w+","message":".{20,300}$/m);
  };
  for (let round = 0; round < 2; round++) await Promise.all(BODIES.flatMap((body) => [refuse(body), write()]));

  expect(cluster.nodes.map(isNodeRunning)).toEqual([true]);
  expect(await (await post("SELECT count(v) AS n FROM root.a.d")).text()).toBe(`n\n${written}\n`);
});
