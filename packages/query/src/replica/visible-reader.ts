import type { EngineReader, SchemaView } from "@ringtide/engine";
import { PassingReader } from "./passing-reader.ts";
import { VisibleSchema } from "./visible-schema.ts";

/** Restricts a replica to some subtrees. Filtering the schema is enough, because queries find series only there. */
export class VisibleReader extends PassingReader {
  readonly #schema: SchemaView;

  constructor(reader: EngineReader, paths: readonly string[]) {
    super(reader);
    this.#schema = new VisibleSchema(reader.schema, paths);
  }

  override get schema(): SchemaView {
    return this.#schema;
  }
}
