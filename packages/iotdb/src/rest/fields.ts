import { RingtideError } from "@ringtide/common";
import { JsonReader, Token, tooMany } from "./json-reader.ts";

const MAX_FIELDS = 100;
/** The limit on a list of measurements, types, expressions or paths. */
export const MAX_NAMES = 10_000;
const MAX_KEY_LENGTH = 40;

/** v1 writes `dataTypes` where v2 writes `data_types`. Both versions accept both. */
function keyOf(name: string): string {
  return name.replaceAll("_", "").toLowerCase();
}

/** The names that differ in more than spelling between v1 and v2. */
const V1_KEYS: ReadonlyMap<string, string> = new Map([
  ["deviceid", "device"],
  ["deviceids", "devices"],
]);

/** The fields of a request's JSON object. They can be read in any order. A null counts as absent. */
export class Fields {
  readonly #readers = new Map<string, JsonReader>();

  /** Unknown fields are ignored, because the Grafana plugin of IoTDB 0.13 sends all settings of its panel. */
  static *of(body: string): Generator<void, Fields> {
    const fields = new Fields();
    const reader = new JsonReader(body, "the body");
    reader.expect("{");
    for (let count = 0; !reader.takes("}"); count++) {
      if (count === MAX_FIELDS) throw tooMany(reader.name, MAX_FIELDS, "fields");
      if (count > 0 && !reader.takes(",")) throw reader.expected("',' or '}'");
      const name = reader.readString().slice(0, MAX_KEY_LENGTH);
      reader.expect(":");
      if (reader.takes("null")) continue;
      fields.#readers.set(V1_KEYS.get(keyOf(name)) ?? keyOf(name), reader.fork(name));
      yield* reader.skip();
    }
    reader.expectEnd();
    return fields;
  }

  has(name: string): boolean {
    return this.#readers.has(keyOf(name));
  }

  /** Returns a reader at the start of the field's value. */
  reader(name: string): JsonReader {
    const reader = this.#readers.get(keyOf(name));
    if (reader === undefined) throw new RingtideError("REQUEST_INVALID", `the body lacks the field ${name}`);
    return reader.fork(reader.name);
  }

  string(name: string): string {
    return this.reader(name).readString();
  }

  strings(name: string): readonly string[] {
    return this.reader(name).readStrings(MAX_NAMES);
  }

  number(name: string): number {
    const reader = this.reader(name);
    const isNumber = reader.token() === Token.NUMBER && Math.abs(reader.number) <= Number.MAX_SAFE_INTEGER;
    if (!isNumber) throw this.reader(name).expected("a number below 2^53");
    return reader.number;
  }

  /** False if the field is absent. */
  flag(name: string): boolean {
    if (!this.has(name)) return false;
    const reader = this.reader(name);
    if (reader.token() !== Token.BOOLEAN) throw this.reader(name).expected("true or false");
    return reader.number === 1;
  }
}
