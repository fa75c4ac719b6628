import { RingtideError } from "@ringtide/common";
import { FieldReader, fieldTag } from "@ringtide/proto";

/** The fields of a ReadRequest. The list of response types may be packed or not. */
const QUERY = fieldTag(1, "bytes");
const RESPONSE_TYPE = fieldTag(2, "varint");
const RESPONSE_TYPES = fieldTag(2, "bytes");
/** The fields of a Query. Its hints are skipped. */
const START = fieldTag(1, "varint");
const END = fieldTag(2, "varint");
const MATCHER = fieldTag(3, "bytes");
/** The fields of a LabelMatcher. */
const OPERATOR = fieldTag(1, "varint");
const NAME = fieldTag(2, "bytes");
const VALUE = fieldTag(3, "bytes");

const SAMPLES = 0;
/** In the order of their numbers. */
const OPERATORS = ["=", "!=", "=~", "!~"] as const;
/** Prometheus sends one query per request. */
const MAX_QUERIES = 100;
const MAX_MATCHERS = 100;

const UTF8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

export interface Matcher {
  readonly label: string;
  readonly operator: (typeof OPERATORS)[number];
  readonly value: string;
}

export interface Selector {
  /** Both bounds are inclusive. */
  readonly fromMs: number;
  readonly toMs: number;
  readonly matchers: readonly Matcher[];
}

/** Returns the queries of a ReadRequest. Throws unless its client accepts a response of samples. */
export function selectorsIn(message: Uint8Array): readonly Selector[] {
  const reader = new FieldReader(message);
  const selectors: Selector[] = [];
  /** For each listed type, whether it is that of samples. */
  const types = new Set<boolean>();
  try {
    while (reader.hasMore) {
      const tag = reader.tag();
      if (tag === QUERY) {
        if (selectors.push(readSelector(reader)) > MAX_QUERIES) throw tooMany(MAX_QUERIES, "queries");
      } else if (tag === RESPONSE_TYPE) types.add(reader.uint32() === SAMPLES);
      else if (tag === RESPONSE_TYPES) {
        const outer = reader.enter();
        while (reader.hasMore) types.add(reader.uint32() === SAMPLES);
        reader.leave(outer);
      } else reader.skipField(tag, 2);
    }
  } catch (error) {
    throw reader.malformed("prometheus.ReadRequest", error);
  }
  if (types.size === 0 || types.has(true)) return selectors;
  throw new RingtideError("UNSUPPORTED", "streamed chunks are not supported: add SAMPLES to accepted_response_types");
}

function readSelector(reader: FieldReader): Selector {
  const outer = reader.enter();
  const matchers: Matcher[] = [];
  let fromMs = 0;
  let toMs = 0;
  while (reader.hasMore) {
    const tag = reader.tag();
    if (tag === START) fromMs = reader.int64Number();
    else if (tag === END) toMs = reader.int64Number();
    else if (tag !== MATCHER) reader.skipField(tag, 3);
    else if (matchers.push(readMatcher(reader)) > MAX_MATCHERS) throw tooMany(MAX_MATCHERS, "matchers in a query");
  }
  reader.leave(outer);
  return { fromMs, toMs, matchers };
}

function readMatcher(reader: FieldReader): Matcher {
  const outer = reader.enter();
  let type = 0;
  let label: Uint8Array | undefined;
  let value: Uint8Array | undefined;
  while (reader.hasMore) {
    const tag = reader.tag();
    if (tag === OPERATOR) type = reader.uint32();
    else if (tag === NAME) label = reader.bytes();
    else if (tag === VALUE) value = reader.bytes();
    else reader.skipField(tag, 3);
  }
  reader.leave(outer);
  const operator = OPERATORS[type];
  if (operator === undefined) throw new RangeError(`a matcher has the unknown type ${type}`);
  return { label: UTF8.decode(label), operator, value: UTF8.decode(value) };
}

function tooMany(limit: number, what: string): RingtideError {
  return new RingtideError("REQUEST_INVALID", `the request has more than ${limit} ${what}: send fewer`);
}

/** Returns a selector as PromQL writes it. */
export function selectorText({ matchers }: Selector): string {
  return `{${matchers.map(({ label, operator, value }) => label + operator + JSON.stringify(value)).join(", ")}}`;
}
