/** What programs look for in IoTDB's messages about the properties of series, by what ours say in that case. */
const SENTENCES: readonly (readonly [ours: RegExp, theirs: string])[] = [
  [/^.+: the encoding (\w+) does not fit (\w+), .+$/s, "encoding $1 does not support $2"],
  [/^(.+?) has no tag or attribute '(.*)'$/s, "TimeSeries [$1] does not have tag/attribute [$2]."],
  [/^(.+?) has a tag or attribute '(.*)' already$/s, "TimeSeries [$1] already has a tag/attribute named [$2]."],
  [/^(.+?) has the (tag|attribute) '(.*)' already$/s, "TimeSeries [$1] already has the $2 [$3]."],
  [/^(.+?) cannot have the alias (.+): its device has that name already$/s, "Alias [$2] for Path [$1] already exist"],
  deadband("COMPDEV is missing", "deviation is required"),
  deadband("COMPDEV is no number", "deviation formatting error"),
  deadband("COMPDEV is negative", "deviation cannot be negative"),
  deadband("COMPMINTIME is no whole number", "minimum time formatting error"),
  deadband("COMPMINTIME is negative", "minimum time cannot be negative"),
  deadband("COMPMAXTIME is no whole number", "maximum time formatting error"),
  deadband("COMPMAXTIME is negative", "maximum time cannot be negative"),
  deadband("COMPMAXTIME is not above COMPMINTIME", "maximum time needs to be greater than compression minimum time"),
];

function deadband(ours: string, theirs: string): readonly [RegExp, string] {
  return [new RegExp(`^(.+): ${ours}$`, "s"), `SDT compression ${theirs}. Failed to create timeseries for path $1`];
}

/** IoTDB's sentence in the place of ours, if it has one. */
export function seriesSentence(message: string): string {
  const found = SENTENCES.find(([ours]) => ours.test(message));
  return found === undefined ? message : message.replace(...found);
}
