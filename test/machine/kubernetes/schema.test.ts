import { spawnSync } from "node:child_process";
import { rmSync, writeFileSync } from "node:fs";
import { describe, expect, it, onTestFinished } from "vitest";
import { temporaryDirectory } from "../../support/scripts.ts";
import { find, resourcesOf } from "./resources.ts";
import { hasTools, MANIFESTS, render, VERSIONS } from "./tools.ts";

function validate(yaml: string, version: string) {
  const directory = temporaryDirectory();
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(`${directory}/all.yaml`, yaml);
  const flags = ["--strict", "--kubernetes-version", version, "all.yaml"];
  const { status, stdout } = spawnSync("kubernetes-validate", flags, { cwd: directory, encoding: "utf8" });
  return { status, lines: stdout.trimEnd().split("\n") };
}

describe.runIf(hasTools("the schema of the manifests", "kustomize", "kubernetes-validate"))("the manifests", () => {
  describe.each(VERSIONS)("for Kubernetes %s", (version) => {
    it.each(["base", "restore"])("%s passes the schema", (directory) => {
      const yaml = render(`${MANIFESTS}/${directory}`);
      // Expect a line for each resource, because the tool only warns about a kind that the version lacks.
      const lines = resourcesOf(yaml).map(
        ({ kind, metadata }) =>
          `INFO all.yaml passed for resource ${kind.toLowerCase()}/${metadata.name} against version ${version}`,
      );
      expect(lines).toHaveLength(6);
      expect(validate(yaml, version)).toEqual({ status: 0, lines });
    });

    it("a mistyped field fails the schema", () => {
      const { status, lines } = validate(render(`${MANIFESTS}/base`).replace("livenessProbe", "livenesProbe"), version);
      expect(status).toBe(1);
      expect(lines.join("\n")).toMatch(/^ERROR .*livenesProbe/m);
    });
  });

  it("restore with the image of the nodes", () => {
    const { spec } = find(resourcesOf(render(`${MANIFESTS}/restore`)), "StatefulSet", "ringtide").spec.template;
    expect(spec.initContainers?.map(({ image }) => image)).toEqual([spec.containers[0].image]);
  });
});
