import { globSync, mkdtempSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Session } from "@ringtide/client";
import { asRingtideError } from "@ringtide/common";
import { Progress } from "@ringtide/program";
import yargs from "yargs";
import { importFiles } from "../src/csv/import.ts";
import { withOwnNames } from "../src/csv/iotdb-flags.ts";
import { READ_FLAGS, READ_NAMES, readOptionsOf } from "../src/csv/read-flags.ts";

/** The points of each series below the import's device, as `TIME=VALUE`. Times in UTC lack their trailing zeros. */
export type Points = Readonly<Record<string, readonly string[]>>;

class Recorded extends Progress {
  text = "";
  override readonly say = (line: string): void => {
    this.text += `${line}\n`;
  };
}

export interface Outcome {
  /** The error code, or whether all rows were imported. */
  readonly end: string;
  /** Notices, and then the summary or the error. */
  readonly said: string;
}

let files = 0;

/** A CSV file with its own device, imported in this process. */
export class CsvFile {
  readonly #session: Session;
  readonly path: string;
  readonly device: string;

  constructor(session: Session, directory: string, content: string | Uint8Array, parent = "root.csv") {
    this.device = `${parent}.f${files++}`;
    this.#session = session;
    this.path = join(mkdtempSync(join(directory, "file-")), "in.csv");
    writeFileSync(this.path, typeof content === "string" ? content.replaceAll("DEVICE", this.device) : content);
  }

  /** `flags` as typed in a shell. They may name the device as DEVICE. */
  async import(flags = "", path = this.path): Promise<Outcome> {
    const inputs = statSync(path).isFile() ? [path] : globSync(`${path}/*.csv`);
    const hasPaths = inputs.some((file) => readFileSync(file, "utf8").includes(this.device));
    const words = (flags.match(/'[^']*'|"[^"]*"|\S+/g) ?? []).map((word) => word.replace(/^(["'])(.*)\1$/, "$2"));
    const all = [...(hasPaths || words.includes("--database") ? [] : ["--into", this.device]), ...words];
    const parser = yargs(withOwnNames(all, READ_NAMES)).options(READ_FLAGS);
    const parsed = parser.parserConfiguration({ "duplicate-arguments-array": false }).fail(false).parseSync();
    const progress = new Recorded();
    const parts = { session: this.#session, progress, signal: new AbortController().signal };
    const printed: string[] = [];
    const print = (line: string): void => void printed.push(line);
    const onFailure = (error: Error): never => {
      throw error;
    };
    try {
      const isWhole = await importFiles([path], { ...parts, options: readOptionsOf(parsed), print, onFailure });
      const said = progress.text + printed.join("\n");
      return { end: isWhole ? "whole" : "partial", said: said.replaceAll(this.path, "FILE") };
    } catch (error) {
      const { code, message } = asRingtideError(error);
      return { end: code, said: (progress.text + message).replaceAll(this.path, "FILE") };
    }
  }

  /** The attribute `unit` of each series that has one. */
  async units(): Promise<Readonly<Record<string, string>>> {
    const result = await this.#session.execute(`SHOW TIMESERIES ${this.device}`);
    const at = result.columns.findIndex(({ name }) => name === "attributes");
    const pairs = (await result.toArray()).map(({ values }) => {
      const { unit } = JSON.parse(String(values[at] ?? "{}")) as { unit?: string };
      return [String(values[0]).slice(this.device.length + 1), unit];
    });
    return Object.fromEntries(pairs.filter(([, unit]) => unit !== undefined));
  }

  async points(): Promise<Points> {
    const points: Record<string, string[]> = {};
    const result = await this.#session.execute(`SELECT ** FROM ${this.device}`).catch((error: unknown) => {
      if (asRingtideError(error).code === "PATH_NOT_FOUND") return undefined;
      throw error;
    });
    const names = result?.columns.map(({ name }) => name.slice(this.device.length + 1)) ?? [];
    for (const { time, values } of (await result?.toArray()) ?? []) {
      const when = new Date(Number(time)).toISOString().replace(/(?:(?::00)?\.000)?Z$/, "");
      for (const [i, value] of values.entries()) {
        if (value === null) continue;
        const name = names[i] ?? "";
        points[name] = [...(points[name] ?? []), `${when}=${typeof value === "string" ? `'${value}'` : String(value)}`];
      }
    }
    return points;
  }
}
