/** What programs look for in IoTDB's messages, by what ours say in that case. */
const SENTENCES: readonly (readonly [ours: RegExp, theirs: (one?: string, two?: string) => string])[] = [
  [
    /series and aggregates cannot be selected together/,
    () => "Common queries and aggregated queries are not allowed to appear at the same time.",
  ],
  [
    /unknown function '(\w+)'/,
    (name) => `Failed to reflect UDF instance, because UDF ${name?.toUpperCase()} has not been registered.`,
  ],
  [/alias '(.+)' would name \d+ columns/, (alias) => `alias '${alias}' can only be matched with one time series.`],
  [
    /SOFFSET (\d+) is behind the last column: the result has (\d+)/,
    (skipped, columns) =>
      `The value of SOFFSET (${skipped}) is equal to or exceeds the number of sequences (${columns}) that can actually be returned.`,
  ],
  [
    /WITHOUT NULL: .+ is no column of the result/,
    () => "The without null columns don't match the columns queried.If has alias, please use the alias.",
  ],
  [/\b(S?LIMIT|S?OFFSET) takes a whole number/, (clause) => `Out of range. ${clause} <N>: N should be Int32.`],
  [/DELETE takes one range of time/, () => "For delete statement, where clause can only contain atomic expressions."],
  [/INTO cannot stand with aggregates/, () => "select into: aggregation queries are not supported."],
  [/INTO cannot stand with GROUP BY TAGS/, () => "select into: GROUP BY TAGS clause are not supported."],
  [/INTO cannot stand with ([A-Z ]+)/, (clause) => `select into: ${clause?.toLowerCase()} clauses are not supported.`],
  [
    /INTO with a list of series takes one path/,
    () => "select into: the number of prefix paths in the from clause should be 1.",
  ],
  [
    /INTO names \d+ series for/,
    () => "select into: the number of source paths and the number of target paths should be the same.",
  ],
  [
    /INTO names \d+ measurements for/,
    () => "select into: the number of source columns and the number of target paths should be the same.",
  ],
  [
    /INTO names \d+ devices for/,
    () => "select into: the number of source devices and the number of target devices should be the same.",
  ],
  [/INTO names .+ twice/, () => "select into: target paths in into clause should be different."],
  [
    /INTO names .+ with ALIGNED and without/,
    () => "select into: alignment property must be the same for the same device.",
  ],
  [
    /INTO does not tell which column goes where/,
    () => "select into: the correspondence between the placeholder and the raw time series could not be established.",
  ],
  [
    /these placeholders stand for series/,
    () => "select into: placeholders can only be used in raw time series data queries.",
  ],
  [
    /:: stands at the end of a device only/,
    () => "select into: placeholder `::` can only be used at the end of the path.",
  ],
  [/is no placeholder/, () => `the x of \${x} should be an integer. select into: the i of \${i} should be an integer.`],
  [
    /is none of the \d+ levels of FROM/,
    () =>
      `the x of \${x} should be greater than 0 and equal to or less than <level> or the length of queried path prefix.`,
  ],
  [
    /names no level of/,
    () =>
      `select into: the i of \${i} should be greater than 0 and equal to or less than the length of queried path prefix.`,
  ],
  [
    /a continuous query needs RESAMPLE EVERY/,
    () => "CQ: At least one of the parameters `every_interval` and `group_by_interval` needs to be specified.",
  ],
  [
    /EVERY is (\d+) \w+, and has to be at least (\d+)/,
    (every, least) =>
      `CQ: Every interval [${every}] should not be lower than the \`continuous_query_minimum_every_interval\` [${least}] configured.`,
  ],
  [/the range of a run is empty/, () => "CQ: The start time offset should be greater than 0."],
  [/RANGE ends before it begins/, () => "CQ: The start time offset should be greater than end time offset."],
  [/RANGE is shorter than EVERY/, () => "CQ: The start time offset should be greater than or equal to every interval."],
  [/a continuous query needs INTO/, () => "CQ: The query body misses an INTO clause."],
  [/GROUP BY has no range in a continuous/, () => "CQ: Specifying time range in GROUP BY TIME clause is prohibited."],
  [/WHERE cannot be about time in a continuous/, () => "CQ: Specifying time filters in the query body is prohibited."],
  [/such a continuous query takes one aggregate/, () => "CQ: CQ currently does not support multiple result columns."],
  [/LEVEL \d+ is below the path of FROM/, () => "CQ: Level should not exceed the <from_prefix> length."],
  [/'(.*)' is no type to search for/, (name) => `unsupported datatype: ${name}`],
  [/GROUP BY TAGS takes conditions on time only/, () => "Only time filters are supported in GROUP BY TAGS query"],
  [/GROUP BY TAGS cannot stand with ALIGN BY DEVICE/, () => "GROUP BY TAGS does not support align by device now."],
  [/GROUP BY TAGS cannot stand with HAVING/, () => "Having clause is not supported yet in GROUP BY TAGS query"],
  [
    /GROUP BY TAGS cannot stand with S?(?:LIMIT|OFFSET)/,
    () => "Limit or slimit are not supported yet in GROUP BY TAGS",
  ],
  [/GROUP BY TAGS names the key '(.*)' twice/, (key) => `duplicated key in GROUP BY TAGS: ${key}`],
  [
    /GROUP BY TAGS has a column for the key '(.*)' already/,
    (key) => `Output column is duplicated with the tag key: ${key}`,
  ],
  [
    /GROUP BY TAGS takes aggregates of series/,
    () => "An expression can't be used in group by tag. It will be supported in the future.",
  ],
  [/^no series has a tag (.*)/s, (key) => `The key ${key} is not a tag.`],
];

/** Puts IoTDB's sentence, if there is one, in front of a message. */
export function withSentence(message: string): string {
  for (const [ours, theirs] of SENTENCES) {
    const found = ours.exec(message);
    if (found !== null) return `${theirs(found[1], found[2])} ${message}`;
  }
  return message;
}
