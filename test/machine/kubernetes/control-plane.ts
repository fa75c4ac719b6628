import { type ChildProcess, execFileSync, spawn, spawnSync } from "node:child_process";
import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { eventually, freePort } from "@ringtide/testkit/testing";
import { type Finished, temporaryDirectory } from "../../support/scripts.ts";
import { MANIFESTS } from "./tools.ts";

export interface PodState {
  readonly name: string;
  readonly uid: string;
  readonly isReady: boolean;
  readonly isCurrent: boolean;
}

/** `kubectl exec` needs a kubelet, so this wrapper around kubectl responds in place of the node in the pod. */
const KUBECTL = `#!/bin/sh
case " $* " in
  *" exec "*) cat "$(dirname "$0")/answer"; ! grep -q "^not safe" "$(dirname "$0")/answer" ;;
  *) PATH=\${PATH#*:} exec kubectl "$@" ;;
esac
`;

/**
 * Kubernetes' own API server, StatefulSet controller and disruption controller, on loopback. No containers run; the
 * test decides which pods are ready.
 */
export class ControlPlane {
  readonly #directory = temporaryDirectory();
  readonly #processes: ChildProcess[] = [];
  readonly #env = { ...process.env, HOME: this.#directory, KUBECONFIG: `${this.#directory}/kubeconfig` };

  async start(): Promise<void> {
    const [client, peer, api] = [await freePort(), await freePort(), await freePort()];
    const [store, peers] = [`http://127.0.0.1:${client}`, `http://127.0.0.1:${peer}`];
    const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
    this.#write("key", privateKey.export({ type: "pkcs1", format: "pem" }).toString());
    this.#write("tokens", "token,admin,admin,system:masters\n");
    this.#write(
      "kubeconfig",
      JSON.stringify({
        clusters: [{ name: "c", cluster: { server: `https://127.0.0.1:${api}`, "insecure-skip-tls-verify": true } }],
        users: [{ name: "u", user: { token: "token" } }],
        contexts: [{ name: "c", context: { cluster: "c", user: "u", namespace: "ringtide" } }],
        "current-context": "c",
      }),
    );
    mkdirSync(`${this.#directory}/bin`);
    writeFileSync(`${this.#directory}/bin/kubectl`, KUBECTL, { mode: 0o755 });
    this.nodesAnswer("safe to stop");
    this.#spawn("etcd", {
      ...{ "data-dir": "etcd", "listen-client-urls": store, "advertise-client-urls": store },
      ...{ "listen-peer-urls": peers, "initial-advertise-peer-urls": peers, "initial-cluster": `default=${peers}` },
    });
    this.#spawn("kube-apiserver", {
      ...{ "etcd-servers": store, "bind-address": "127.0.0.1", "advertise-address": "127.0.0.1", "secure-port": api },
      ...{ "cert-dir": "certs", "token-auth-file": "tokens", "endpoint-reconciler-type": "none" },
      ...{ "service-account-key-file": "key", "service-account-signing-key-file": "key" },
      ...{ "service-account-issuer": "test", "service-cluster-ip-range": "10.0.0.0/24" },
      "disable-admission-plugins": "ServiceAccount",
    });
    await eventually(
      "the API server is ready",
      () => spawnSync("kubectl", ["get", "--raw", "/readyz"], { env: this.#env }).status === 0,
    );
    this.#spawn("kube-controller-manager", {
      ...{ kubeconfig: "kubeconfig", controllers: "statefulset,disruption" },
      ...{ "secure-port": 0, "leader-elect": "false" },
    });
    this.kubectl(["create", "namespace", "ringtide"]);
  }

  async stop(): Promise<void> {
    const running = this.#processes.filter(({ exitCode, signalCode }) => exitCode === null && signalCode === null);
    for (const child of running) child.kill("SIGKILL");
    await Promise.all(running.map((child) => once(child, "exit")));
    rmSync(this.#directory, { recursive: true });
  }

  #write(name: string, text: string): void {
    writeFileSync(`${this.#directory}/${name}`, text);
  }

  #spawn(program: string, flags: Readonly<Record<string, string | number>>): void {
    const words = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
    this.#processes.push(spawn(program, words, { cwd: this.#directory, env: this.#env, stdio: "ignore" }));
  }

  kubectl(words: readonly string[], input = ""): string {
    return execFileSync("kubectl", words, { env: this.#env, input, encoding: "utf8", stdio: "pipe" });
  }

  /** Applies manifests, and waits until the controller has acted on them. */
  async apply(yaml: string): Promise<void> {
    this.kubectl(["apply", "--filename", "-"], yaml);
    await eventually("the controller has seen the change", () => {
      const { metadata, status } = JSON.parse(this.kubectl(["get", "statefulset", "ringtide", "-o", "json"]));
      return status.observedGeneration === metadata.generation;
    });
  }

  pods(): readonly PodState[] {
    const [set, ...pods] = JSON.parse(this.kubectl(["get", "statefulsets,pods", "-o", "json"]))
      .items as readonly Item[];
    return pods.map(({ metadata: { name, uid, labels }, status }) => ({
      name,
      uid,
      isReady: status.conditions?.some((one) => one.type === "Ready" && one.status === "True") === true,
      isCurrent: labels["controller-revision-hash"] === set?.status.updateRevision,
    }));
  }

  /**
   * Reports a running pod, as a kubelet would. A ready pod appears to have been ready for longer than minReadySeconds.
   */
  report(name: string, isReady: boolean): void {
    const ready = { type: "Ready", status: isReady ? "True" : "False", lastTransitionTime: "2020-01-01T00:00:00Z" };
    const patch = JSON.stringify({ status: { phase: "Running", conditions: [ready] } });
    this.kubectl(["patch", "pod", name, "--subresource=status", "--type=merge", "--patch", patch]);
  }

  /** Sets the response of every node's /safe-to-stop. */
  nodesAnswer(text: string): void {
    this.#write("bin/answer", `${text}\n`);
  }

  /** Runs update.sh until it exits or has printed `until`. */
  async update(words: readonly string[] = [], until?: string): Promise<Finished> {
    const env = { ...this.#env, PATH: `${this.#directory}/bin:${process.env["PATH"]}` };
    const child = spawn(`${MANIFESTS}/update.sh`, words, { env });
    this.#processes.push(child);
    let out = "";
    child.stdout.on("data", (piece) => {
      out += piece;
      if (until !== undefined && out.includes(until)) child.kill();
    });
    const err = child.stderr.toArray();
    const [code] = await once(child, "close");
    return { code, out, err: (await err).join("") };
  }
}

interface Item {
  readonly metadata: { readonly name: string; readonly uid: string; readonly labels: Readonly<Record<string, string>> };
  readonly status: {
    readonly updateRevision?: string;
    readonly conditions?: readonly { readonly type: string; readonly status: string }[];
  };
}
