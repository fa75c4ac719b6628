import { connect } from "@ringtide/client";
import { eventually } from "@ringtide/testkit/testing";
import { expect } from "vitest";
import type { NodeProcess } from "../../robustness/support/node-process.ts";
import { columnOf, ExportPrograms } from "../../support/export/programs.ts";
import { HOSTS, type Hosts } from "./hosts.ts";

const TABLE = "root.iotdb";
const PATH = `${TABLE}.exported`;

/** Exports rows from a cluster that is being upgraded. Its programs start once the first node is upgraded. */
export class Exporter {
  readonly #programs: ExportPrograms;
  readonly #node: NodeProcess;

  private constructor(programs: ExportPrograms, node: NodeProcess) {
    this.#programs = programs;
    this.#node = node;
  }

  static async start(directory: string, nodes: readonly NodeProcess[]): Promise<Exporter> {
    const programs = await ExportPrograms.of({ directory, nodes: nodes.map(({ rpc }) => ({ rpc })) });
    programs.collector(0, "--data_dirs", nodes.map(({ dataDirectory }) => dataDirectory).join());
    programs.tool(1, { commit_interval_ms: "2000" });
    return new Exporter(programs, nodes[0] as NodeProcess);
  }

  create(path = PATH) {
    return this.#programs.helper("create", "-t", path, "-m", "2", "-d", this.#programs.lake);
  }

  /** Writes a row, and waits until the table has every row exactly once. */
  async follows(time: number): Promise<void> {
    const session = await connect({ addresses: [this.#node.rpc] });
    await session.execute(`INSERT INTO ${PATH}(time, s) VALUES (${time}, 1)`);
    const { length } = await (await session.execute(`SELECT s FROM ${PATH}`)).toArray();
    await session.close();
    const rows = async () => (await columnOf(this.#programs.lake, TABLE, "s")).length;
    await eventually("the table has the rows", async () => (await rows()) >= length);
    expect(await rows()).toBe(length);
  }

  /** Waits until the table has each row that the hosts have written so far, exactly once. Needs a task for them. */
  async hasHosts(hosts: Hosts): Promise<void> {
    const { rounds } = hosts;
    const exported = async () => (await columnOf(this.#programs.lake, HOSTS, "id")).map(Number);
    await eventually("the table has the hosts' rows", async () => hosts.areAllIn(await exported(), rounds));
    hosts.expectAll(await exported(), rounds);
  }

  end(): Promise<void> {
    return this.#programs.end();
  }
}
