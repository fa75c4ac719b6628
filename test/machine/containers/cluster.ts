import type { StatusReport } from "@ringtide/client";
import { eventually } from "@ringtide/testkit/testing";
import {
  GenericContainer,
  getContainerRuntimeClient,
  Network,
  type StartedNetwork,
  type StartedTestContainer,
  Wait,
} from "testcontainers";
import { PROJECT } from "../../support/scripts.ts";

const IMAGE = "ringtide-test";
const SEEDS = [1, 2, 3];
const SECRET = "the-secret-that-the-containers-share";
const UP_MS = 120_000;

const nameOf = (node: number) => `node${node}`;

/** A node's container, configured as in docker-compose.yml, but with the secret in a flag. */
class NodeContainer extends GenericContainer {
  constructor(node: number, command: "start" | "add", network: StartedNetwork) {
    super(IMAGE);
    const seeds = SEEDS.map((seed) => `${nameOf(seed)}:9003:40010:55560`).join(",");
    this.hostConfig.RestartPolicy = { Name: "unless-stopped" };
    this.withNetwork(network)
      .withNetworkAliases(nameOf(node))
      .withCommand([command, "--cluster_rpc_ip", nameOf(node), "--seed_nodes", seeds, "--internal_secret", SECRET])
      .withWaitStrategy(Wait.forHealthCheck())
      .withStartupTimeout(UP_MS);
  }
}

/** A cluster of containers that are built from the project's Dockerfile. */
export class ContainerCluster {
  readonly #network: StartedNetwork;
  readonly #nodes = new Map<number, StartedTestContainer>();

  private constructor(network: StartedNetwork) {
    this.#network = network;
  }

  /** Starts the seeds. Returns when their health checks pass. */
  static async form(): Promise<ContainerCluster> {
    await GenericContainer.fromDockerfile(PROJECT).build(IMAGE, { deleteOnExit: false });
    const cluster = new ContainerCluster(await new Network().start());
    await Promise.all(SEEDS.map((seed) => cluster.#start(seed, "start")));
    return cluster;
  }

  /** Adds a node to the running cluster. Returns when its health check passes. */
  async add(node: number): Promise<void> {
    await this.#start(node, "add");
  }

  async #start(node: number, command: "start" | "add"): Promise<void> {
    this.#nodes.set(node, await new NodeContainer(node, command, this.#network).start());
  }

  #container(node: number): StartedTestContainer {
    const container = this.#nodes.get(node);
    if (container === undefined) throw new Error(`there is no ${nameOf(node)}`);
    return container;
  }

  /** Runs `ringtide` in a node's container. Returns its output. */
  run(node: number, ...command: readonly string[]): Promise<string> {
    return this.#run(node, command, {});
  }

  async setRootPassword(node: number, password: string): Promise<void> {
    await this.#run(node, ["set-root-password"], { RINGTIDE_NEW_PASSWORD: password });
  }

  async #run(node: number, command: readonly string[], env: Readonly<Record<string, string>>): Promise<string> {
    const { exitCode, stdout, stderr } = await this.#container(node).exec(["ringtide", ...command], { env });
    if (exitCode !== 0) throw new Error(`${command.join(" ")} at ${nameOf(node)}: ${stderr}`);
    return stdout;
  }

  async status(node: number): Promise<StatusReport> {
    return JSON.parse(await this.run(node, "nodetool", "--format", "json", "status")) as StatusReport;
  }

  /** Waits until all nodes are up, every group has a leader, and every replica serves. */
  async whole(): Promise<void> {
    await eventually(
      "all nodes and replicas are there",
      async () => {
        const { nodes, groups } = await this.status(1);
        return (
          nodes.length === this.#nodes.size &&
          nodes.every(({ alive }) => alive) &&
          groups.every(({ leader, replicas }) => leader > 0 && replicas.every(({ serves }) => serves === true))
        );
      },
      { limitMs: UP_MS },
    );
  }

  /** Disconnects a node from the network. */
  async unplug(node: number): Promise<void> {
    const { network } = await getContainerRuntimeClient();
    await network.getById(this.#network.getId()).disconnect({ Container: this.#container(node).getId(), Force: true });
  }

  async plugIn(node: number): Promise<void> {
    const { container, network } = await getContainerRuntimeClient();
    const unplugged = container.getById(this.#container(node).getId());
    await container.connectToNetwork(unplugged, network.getById(this.#network.getId()), [nameOf(node)]);
  }

  /** Kills a node's processes, as a crash would. */
  async kill(node: number): Promise<void> {
    const { container } = await getContainerRuntimeClient();
    await container.getById(this.#container(node).getId()).kill();
  }

  /** Stops a node as `docker stop` does. Returns the exit code, which is 137 if Docker's 10 s timeout expired. */
  async stop(node: number): Promise<number> {
    const { container } = await getContainerRuntimeClient();
    const stopped = container.getById(this.#container(node).getId());
    await stopped.stop();
    return (await stopped.inspect()).State.ExitCode;
  }

  /** Starts a node that was stopped or killed. */
  async restart(node: number): Promise<void> {
    await this.#container(node).restart();
  }

  /** Removes the containers with their data, and the network. */
  async end(): Promise<void> {
    await Promise.all(Array.from(this.#nodes.values(), (container) => container.stop()));
    await this.#network.stop();
  }
}
