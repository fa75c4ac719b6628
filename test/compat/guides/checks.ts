import assert from "node:assert/strict";
import { letTimePass } from "@ringtide/testkit/testing";
import type { Sender, Started } from "./senders.ts";
import { type Program, type Site, until } from "./site.ts";

/** Longer than a node holds an MQTT connection that it cannot serve, so MQTT clients have to reconnect. */
const OUTAGE_MS = 35_000;
const EXCERPT_LENGTH = 220;

/** The checks of one sender. After a failure, the remaining ones are not run. */
export class Trial {
  readonly sender: Sender;
  hasFailed = false;
  readonly #site: Site;
  #started: Started | undefined;
  #program: Program | undefined;
  /** Rows with an earlier time are not from the latest send. */
  #sentAtMs = 0;

  constructor(sender: Sender, site: Site) {
    this.sender = sender;
    this.#site = site;
  }

  async writes(): Promise<void> {
    await this.#check("writes a row", async () => {
      this.#started = await this.sender.start(this.#site);
      await this.#send();
      await this.#holdsOneRow();
      await this.#started.more?.();
      return this.sender.device;
    });
  }

  /** The next row must arrive alone: a repeat of the rejected one would now be stored too. */
  async movesOnAfterBadValue(): Promise<void> {
    await this.#check("moves on after a bad value", async () => {
      const { device, onBadValue } = this.sender;
      await this.#clear();
      await this.#site.sql(`CREATE TIMESERIES ${device}.temperature WITH DATATYPE=BOOLEAN`);
      const program = await this.#send();
      await this.#arrives("humidity", program);
      if (onBadValue !== undefined) await program.says(onBadValue);
      if (program !== this.#started?.service) await program.ended();
      const said =
        onBadValue === undefined ? "prints nothing" : excerpt(program.output, /body: .*BOOLEAN/, /BOOLEAN/, onBadValue);
      await this.#clear();
      await this.#send();
      await this.#holdsOneRow();
      await this.#clear();
      return said;
    });
  }

  async sendInOutage(): Promise<void> {
    await this.#check(undefined, async () => void (await this.#send()));
  }

  async checkAfterOutage(): Promise<void> {
    const { device, inOutage } = this.sender;
    await this.#check(`${inOutage} in an outage of ${OUTAGE_MS / 1000} s`, async () => {
      const program = this.#program as Program;
      if (inOutage === "retries") return await this.#holdsOneRow().then(() => "the row is stored once");
      if (inOutage === "reports") {
        await program.ended();
        assert.notEqual(program.child.exitCode, 0);
      } else {
        assert.doesNotMatch(program.output, / E! | W! \[outputs/);
        await this.#send();
        return await this.#holdsOneRow().then(() => "only the next row is stored");
      }
      assert.deepEqual(await this.#site.valuesOf(device, "temperature"), []);
      return excerpt(program.output, /read-only/, /Error: /);
    });
  }

  async stop(): Promise<void> {
    await (this.#started?.service ?? this.#program)?.stop();
  }

  async #send(): Promise<Program> {
    const { send, service } = this.#started as Started;
    if (service !== undefined && this.#program !== undefined) service.output = "";
    // The shell examples write whole seconds.
    this.#sentAtMs = Date.now() - (service === undefined ? 1000 : 0);
    this.#program = await send();
    return this.#program;
  }

  async #arrives(measurement: string, program: Program): Promise<void> {
    const isThere = async () => (await this.#site.valuesOf(this.sender.device, measurement, this.#sentAtMs)).length > 0;
    await until(`${measurement} arrives`, async () => program.hasEnded || (await isThere()));
    assert(await isThere(), `the program ended, and ${measurement} has no value`);
  }

  async #holdsOneRow(): Promise<void> {
    const program = this.#program as Program;
    await this.#arrives("temperature", program);
    if (program !== this.#started?.service) {
      await program.ended();
      assert.equal(program.child.exitCode, 0);
    }
    assert.deepEqual(await this.#site.valuesOf(this.sender.device, "temperature"), [21.5]);
    assert.deepEqual((await this.#site.valuesOf(this.sender.device, "humidity")).map(Number), [40]);
  }

  async #clear(): Promise<void> {
    await this.#site.sql(`DELETE TIMESERIES ${this.sender.device}.*`);
  }

  async #check(title: string | undefined, check: () => Promise<string | undefined>): Promise<void> {
    if (this.hasFailed) return;
    try {
      const detail = await check();
      if (title !== undefined) console.log(`ok ${this.sender.name} ${title}: ${detail}`);
    } catch (error) {
      this.hasFailed = true;
      console.log(`FAILED ${this.sender.name} ${title ?? "sends"}: ${error instanceof Error ? error.message : error}`);
      console.log((this.#program ?? this.#started?.service)?.output.slice(-2000) ?? "");
      await this.stop();
    }
  }
}

/** Returns the first line that matches a pattern, trying the patterns in order. */
function excerpt(output: string, ...patterns: RegExp[]): string {
  const lines = patterns.flatMap((pattern) => output.split("\n").filter((line) => pattern.test(line)));
  return (lines[0] ?? output).trim().slice(0, EXCERPT_LENGTH);
}

/** Lets all senders write while the cluster is read-only. */
export async function outage(site: Site, trials: readonly Trial[]): Promise<void> {
  await site.sql("SET SYSTEM TO READONLY");
  for (const trial of trials) await trial.sendInOutage();
  await letTimePass(OUTAGE_MS);
  await site.sql("SET SYSTEM TO WRITABLE");
  for (const trial of trials) await trial.checkAfterOutage();
}
