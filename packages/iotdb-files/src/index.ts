export { Input } from "./encodings/input.ts";
export { decompressLz4 } from "./encodings/lz4.ts";
export { decodeValues, Encoding } from "./encodings/values.ts";
export { type FoundFile, findFiles } from "./folder/folder.ts";
export { iotdbNodesOf, ownNode } from "./folder/names.ts";
export { type Found, type Points, pointsIn, type SeriesOptions } from "./folder/series.ts";
export { type LoggedSeries, SchemaLogWriter } from "./schema/log-writer.ts";
export { type FoundProperties, propertiesIn } from "./schema/properties.ts";
