/** A number as it was written, because a double would round a time in nanoseconds, and turn 5.0 into 5. */
export class JsonNumber {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }

  get isInteger(): boolean {
    return !/[.e]/i.test(this.text);
  }
}

/** Like `JSON.parse`, but each number is a `JsonNumber`. It is slow and cannot be interrupted, so limit the input. */
export function parseExactJson(json: string): unknown {
  return JSON.parse(json, (_, value: unknown, context?: { readonly source?: string }) =>
    typeof value === "number" ? new JsonNumber(context?.source ?? String(value)) : value,
  );
}

export function isJsonObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value) && !(value instanceof JsonNumber);
}
