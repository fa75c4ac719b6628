import { execFileSync, spawnSync } from "node:child_process";
import { PROJECT } from "../../support/scripts.ts";

export const MANIFESTS = `${PROJECT}/deploy/kubernetes`;

/** The oldest and the newest version that docs/kubernetes.md names. */
export const VERSIONS = ["1.25", "1.37"] as const;

const TOOLS = {
  kustomize: { probe: ["version"], from: "conda-forge, or the releases of kustomize" },
  kubectl: { probe: ["version", "--client"], from: "conda-forge: kubernetes-client" },
  etcd: { probe: ["--version"], from: "conda-forge" },
  "kube-apiserver": { probe: ["--version"], from: "conda-forge: kubernetes-server" },
  "kube-controller-manager": { probe: ["--version"], from: "conda-forge: kubernetes-server" },
  "kubernetes-validate": { probe: ["--version"], from: "PyPI" },
} as const;

/**
 * Returns true if the tools are on the PATH. Otherwise reports the tests as skipped, or throws with
 * `KUBERNETES_TOOLS=required ROBUSTNESS_MACHINE=required npm run test:machine -- kubernetes`.
 */
export function hasTools(what: string, ...tools: readonly (keyof typeof TOOLS)[]): boolean {
  const lacking = tools.filter((tool) => spawnSync(tool, TOOLS[tool].probe).status !== 0);
  if (lacking.length === 0) return true;
  const reason = `it needs ${lacking.map((tool) => `${tool} (from ${TOOLS[tool].from})`).join(" and ")} on the PATH`;
  if (process.env["KUBERNETES_TOOLS"] === "required") throw new Error(`cannot test ${what}: ${reason}`);
  console.warn(`SKIPPED: ${what}; ${reason}`);
  return false;
}

/** Returns the YAML that `kubectl apply -k` would send. */
export function render(directory: string): string {
  return execFileSync("kustomize", ["build", directory], { encoding: "utf8" });
}
