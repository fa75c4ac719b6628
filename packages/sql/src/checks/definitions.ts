import { isNode, quotedNode } from "@ringtide/common";
import type { IToken } from "chevrotain";
import type { CreateTimeseriesStatement, PairList, Place, WrittenProperties } from "../ast/ast.ts";
import { DATA_TYPES, type TypeName } from "../catalogue/data-types.ts";
import { COMPRESSIONS, ENCODINGS, OLD_DICTIONARY } from "../catalogue/encodings.ts";
import { exactPathOf, measurementOf, placeOf, unquote } from "../grammar/operand.ts";
import { Fault, isText, locate, quote, SingleQuoted } from "../grammar/tokens.ts";

/** A key or a value, without its quotes. */
export interface PlacedText {
  readonly text: string;
  readonly place: Place;
}

/** One property, such as `ENCODING=RLE`, or one tag. */
export interface Property {
  readonly key: PlacedText;
  readonly value: PlacedText;
}

/** The definition of a new series. `type` is set by the short form, `CREATE TIMESERIES path DOUBLE`. */
export interface SeriesDefinition extends WrittenProperties {
  readonly type: TypeName | undefined;
  readonly properties: readonly Property[];
}

/** The number of decimals that some IoTDB encodings keep. Ringtide's encodings are lossless. */
const DIGITS = "MAX_POINT_NUMBER";
const WHOLE_NUMBER = /^\d+$/;
const KEYS = ["DATATYPE", "ENCODING", "COMPRESSION", "COMPRESSOR", DIGITS];
const DEADBAND_KEYS = ["LOSS", "DEADBAND", "COMPDEV", "COMPMINTIME", "COMPMAXTIME"];

/** Returns the path of a series in CREATE ALIGNED TIMESERIES. */
export function alignedPathOf(device: IToken, measurement: IToken): string {
  return `${exactPathOf(device, "device")}.${measurementOf(measurement)}`;
}

/** An alias follows the rules for measurement names, but may also be written as a string. */
export function aliasOf(token: IToken): string {
  if (token.tokenType !== SingleQuoted) return measurementOf(token);
  const name = unquote(token);
  const isBare = isNode(name) && !name.startsWith('"');
  return measurementOf({ ...token, image: isBare ? name : locate(placeOf(token), () => quotedNode(name)) });
}

/** Builds a CREATE TIMESERIES statement. Errors about the series as a whole point at `name`. */
export function buildCreateTimeseries(
  name: IToken,
  path: string,
  { type, properties, ...written }: SeriesDefinition,
): CreateTimeseriesStatement {
  let [dataType, encoding, compression]: (string | undefined)[] = [type];
  const others: Property[] = [];
  for (const property of properties) {
    const key = property.key.text;
    if (key === DIGITS) checkDigits(property.value);
    if (key === "DATATYPE") dataType = oneOf(DATA_TYPES, "data type", property, dataType);
    else if (key === "ENCODING") encoding = oneOf([...ENCODINGS, OLD_DICTIONARY], "encoding", property, encoding);
    else if (key === "COMPRESSION" || key === "COMPRESSOR")
      compression = oneOf(COMPRESSIONS, "compression", property, compression);
    else others.push(property);
  }
  const known = DATA_TYPES.find((each) => each === dataType);
  if (known === undefined) {
    const message = "the data type is missing: add WITH DATATYPE=… after the path";
    throw new Fault("SQL_SEMANTIC", placeOf(name), message, DATA_TYPES);
  }
  const settings = others.length > 0 && { settings: pairsOf(others) };
  return { kind: "createTimeseries", path, type: known, encoding, compression, ...written, ...settings };
}

export function pairsOf(properties: readonly Property[]): PairList {
  const keys = new Set<string>();
  return properties.map(({ key, value }) => {
    if (keys.has(key.text)) throw new Fault("SQL_SEMANTIC", key.place, `the key ${quote(key.text)} is given twice`);
    keys.add(key.text);
    return [key.text, value.text];
  });
}

function checkDigits({ text, place }: PlacedText): void {
  if (!WHOLE_NUMBER.test(text)) throw new Fault("SQL_SEMANTIC", place, `${DIGITS} must be a non-negative integer`);
}

function oneOf(known: readonly string[], what: string, { key, value }: Property, earlier: string | undefined): string {
  if (earlier !== undefined) throw new Fault("SQL_SEMANTIC", key.place, `the ${what} is given twice`);
  const name = value.text.toUpperCase();
  if (known.includes(name)) return name;
  const message = `unknown ${what} ${quote(value.text)}: use one of ${known.join(", ")}`;
  throw new Fault("SQL_SEMANTIC", value.place, message, known);
}

/** True for a setting that Ringtide's own dialect can express. IoTDB clients may set arbitrary others. */
export function isKnownSetting(key: string, value: string): boolean {
  return key === DIGITS ? WHOLE_NUMBER.test(value) : DEADBAND_KEYS.includes(key);
}

/** Returns a property's key in upper case. Rejects unknown keys unless `takesAny` is set. */
export function propertyKeyOf(token: IToken, takesAny: boolean): PlacedText {
  const isQuoted = isText(token);
  const written = isQuoted ? unquote(token) : token.image;
  const text = written.toUpperCase();
  if (takesAny || KEYS.includes(text) || DEADBAND_KEYS.includes(text)) return { text, place: placeOf(token) };
  const known = [...DATA_TYPES, ...KEYS, ...DEADBAND_KEYS];
  const message = `${quote(written)} is neither a data type nor a property: use one of ${known.join(", ")}`;
  throw new Fault("SQL_SEMANTIC", placeOf(token), message, known);
}
