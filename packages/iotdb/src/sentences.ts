/** Translates errors that have `details.rule` to the sentences and status codes that IoTDB clients look for. */
import type { BrokenRule, QueryRule, RingtideError, SchemaRule } from "@ringtide/common";

/** IoTDB's message for an error, to be sent instead of Ringtide's. */
export interface Replacement {
  readonly message: string;
  /** The status codes before and since IoTDB 1.0, if they do not follow from the error code. */
  readonly codes?: readonly [earlier: number, later: number] | undefined;
}

type ByRule<Rules extends BrokenRule, Result> = {
  readonly [Broken in Rules as Broken["rule"]]: (broken: Broken) => Result;
};

const TAG_LIMITS = "Limit or slimit are not supported yet in GROUP BY TAGS";
const TAG_CLAUSES: Readonly<Record<string, string>> = {
  "ALIGN BY DEVICE": "GROUP BY TAGS does not support align by device now.",
  HAVING: "Having clause is not supported yet in GROUP BY TAGS query",
  LIMIT: TAG_LIMITS,
  OFFSET: TAG_LIMITS,
  SLIMIT: TAG_LIMITS,
  SOFFSET: TAG_LIMITS,
};

/** These sentences go in front of Ringtide's message. Undefined: IoTDB has none for these arguments. */
const SENTENCES: ByRule<QueryRule, string | undefined> = {
  unknownFunction: ({ quoted }) =>
    /^\w+$/.test(quoted)
      ? `Failed to reflect UDF instance, because UDF ${quoted.toUpperCase()} has not been registered.`
      : undefined,
  unknownType: ({ quoted }) => `unsupported datatype: ${quoted}`,
  unknownTag: ({ key }) => `The key ${key} is not a tag.`,
  ambiguousAlias: ({ alias }) => `alias '${alias}' can only be matched with one time series.`,
  columnOffsetRange: ({ skipped, columns }) =>
    `The value of SOFFSET (${skipped}) is equal to or exceeds the number of sequences (${columns}) that can actually be returned.`,
  countRange: ({ clause }) =>
    /^S?(?:LIMIT|OFFSET)$/.test(clause) ? `Out of range. ${clause} <N>: N should be Int32.` : undefined,
  seriesWithAggregates: () => "Common queries and aggregated queries are not allowed to appear at the same time.",
  withoutNullColumn: () =>
    "The without null columns don't match the columns queried.If has alias, please use the alias.",
  deleteRange: () => "For delete statement, where clause can only contain atomic expressions.",
  intoWithAggregates: () => "select into: aggregation queries are not supported.",
  intoWithClause: ({ clause }) =>
    `select into: ${clause === "GROUP BY TAGS" ? `${clause} clause` : `${clause.toLowerCase()} clauses`} are not supported.`,
  intoFromPaths: () => "select into: the number of prefix paths in the from clause should be 1.",
  intoSeriesCount: () => "select into: the number of source paths and the number of target paths should be the same.",
  intoMeasurementCount: () =>
    "select into: the number of source columns and the number of target paths should be the same.",
  intoDeviceCount: () =>
    "select into: the number of source devices and the number of target devices should be the same.",
  intoDuplicateTarget: () => "select into: target paths in into clause should be different.",
  intoMixedAlignment: () => "select into: alignment property must be the same for the same device.",
  intoAmbiguous: () =>
    "select into: the correspondence between the placeholder and the raw time series could not be established.",
  placeholderWithExpression: () => "select into: placeholders can only be used in raw time series data queries.",
  placeholderPosition: () => "select into: placeholder `::` can only be used at the end of the path.",
  placeholderSyntax: () => `the x of \${x} should be an integer. select into: the i of \${i} should be an integer.`,
  placeholderBeyondFrom: () =>
    `the x of \${x} should be greater than 0 and equal to or less than <level> or the length of queried path prefix.`,
  placeholderBeyondSource: () =>
    `select into: the i of \${i} should be greater than 0 and equal to or less than the length of queried path prefix.`,
  continuousWithoutInterval: () =>
    "CQ: At least one of the parameters `every_interval` and `group_by_interval` needs to be specified.",
  continuousShortInterval: ({ every, minimum }) =>
    `CQ: Every interval [${every}] should not be lower than the \`continuous_query_minimum_every_interval\` [${minimum}] configured.`,
  continuousEmptyRange: () => "CQ: The start time offset should be greater than 0.",
  continuousReversedRange: () => "CQ: The start time offset should be greater than end time offset.",
  continuousShortRange: () => "CQ: The start time offset should be greater than or equal to every interval.",
  continuousWithoutInto: () => "CQ: The query body misses an INTO clause.",
  continuousGroupByRange: () => "CQ: Specifying time range in GROUP BY TIME clause is prohibited.",
  continuousTimeFilter: () => "CQ: Specifying time filters in the query body is prohibited.",
  continuousItemCount: () => "CQ: CQ currently does not support multiple result columns.",
  continuousLevel: () => "CQ: Level should not exceed the <from_prefix> length.",
  tagsWithValueFilter: () => "Only time filters are supported in GROUP BY TAGS query",
  tagsWithExpression: () => "An expression can't be used in group by tag. It will be supported in the future.",
  tagsWithClause: ({ clause }) => TAG_CLAUSES[clause],
  tagsDuplicateKey: ({ quoted }) => `duplicated key in GROUP BY TAGS: ${quoted}`,
  tagsKeyAsAlias: ({ quoted }) => `Output column is duplicated with the tag key: ${quoted}`,
};

const DEADBAND_SETTINGS = { COMPDEV: "deviation", COMPMINTIME: "minimum time", COMPMAXTIME: "maximum time" };
const DEADBAND_PROBLEMS = {
  missing: "is required",
  malformed: "formatting error",
  negative: "cannot be negative",
  notAboveMinimum: "needs to be greater than compression minimum time",
};

const REPLACEMENTS: ByRule<SchemaRule, Replacement> = {
  encodingOfType: ({ encoding, type }) => ({ message: `encoding ${encoding} does not support ${type}` }),
  deadbandSetting: ({ path, setting, problem }) => ({
    message: `SDT compression ${DEADBAND_SETTINGS[setting]} ${DEADBAND_PROBLEMS[problem]}. Failed to create timeseries for path ${path}`,
  }),
  noTemplateOnDevice: ({ device }) => ({
    message: `Path [${device}] has not been set any template.`,
    codes: [303, 507],
  }),
  templateInUse: ({ device }) => ({ message: `Template is in use on ${device}`, codes: [326, 515] }),
  templateNotOnDevices: ({ template, devices }) => ({
    message: `Device Template ${template} is not set on any prefix path of ${devices}`,
    codes: [324, 513],
  }),
  templateNotActive: () => ({
    message: "Target Device Template is not activated on any path matched by given path pattern",
    codes: [303, 524],
  }),
  templateOverSeries: ({ template, setOn }) => ({
    message: `Cannot set device template [${template}] to path [${setOn}] since there's timeseries under path [${setOn}].`,
    codes: [327, 516],
  }),
  seriesUnderTemplate: ({ series, template, setOn }) => ({
    message: `Cannot create timeseries [${series}] since device template [${template}] already set on path [${setOn}].`,
    codes: [327, 516],
  }),
};

function lookUp<Result>(table: Readonly<Record<string, (broken: never) => Result>>, { details }: RingtideError) {
  // The code that sets `rule` also sets its arguments, which the compiler checks there.
  return table[String(details["rule"])]?.(details as never);
}

/** The error's message, with IoTDB's sentence in front of it if there is one. */
export function withSentence(error: RingtideError): string {
  const sentence = lookUp(SENTENCES, error);
  return sentence === undefined ? error.message : `${sentence} ${error.message}`;
}

/** An error that wraps another keeps its message, which adds facts such as the points that were already written. */
export function ruleReplacement(error: RingtideError): Replacement | undefined {
  return error.cause === undefined ? lookUp(REPLACEMENTS, error) : undefined;
}
