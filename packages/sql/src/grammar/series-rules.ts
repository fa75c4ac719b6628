import type { IToken, ParserMethod } from "chevrotain";
import type {
  CreateTimeseriesStatement,
  DeviceAlteration,
  PairList,
  Statement,
  WrittenAlteration,
  WrittenProperties,
} from "../ast/ast.ts";
import {
  aliasOf,
  alignedPathOf,
  buildCreateTimeseries,
  type PlacedText,
  type Property,
  pairsOf,
  propertyKeyOf,
  type SeriesDefinition,
} from "../checks/definitions.ts";
import { ClusterRules } from "./cluster-rules.ts";
import { placeBetween, seriesPathOf } from "./operand.ts";
import {
  CloseRound,
  Comma,
  DateTime,
  Decimal,
  DoubleQuoted,
  DurationText,
  Equal,
  Fault,
  Identifier,
  Integer,
  K,
  OpenRound,
  RootPath,
  SingleQuoted,
  SuffixPath,
  Word,
} from "./tokens.ts";

/** Grammar rules for creating series and changing their properties. */
export class SeriesRules extends ClusterRules {
  protected readonly column: ParserMethod<[], IToken> = this.RULE("column", () =>
    this.OR([
      { ALT: () => this.CONSUME(Word) },
      { ALT: () => this.CONSUME(SuffixPath) },
      { ALT: () => this.CONSUME(DoubleQuoted) },
      { ALT: () => this.CONSUME(Integer) },
      { ALT: () => this.CONSUME(DurationText) },
      { ALT: () => this.CONSUME(Decimal) },
      { ALT: () => this.CONSUME(DateTime) },
    ]),
  );

  protected readonly newTimeseries: ParserMethod<[], Statement> = this.RULE("newTimeseries", () => {
    this.CONSUME(K.TIMESERIES);
    const path = this.CONSUME(RootPath);
    const definition = this.SUBRULE(this.seriesDefinition);
    return this.ACTION(() => buildCreateTimeseries(path, seriesPathOf(path), definition));
  });

  protected readonly newAlignedTimeseries: ParserMethod<[], Statement> = this.RULE(
    "newAlignedTimeseries",
    (): Statement => {
      const series: CreateTimeseriesStatement[] = [];
      this.CONSUME(K.ALIGNED);
      this.CONSUME(K.TIMESERIES);
      const device = this.CONSUME(RootPath);
      this.CONSUME(OpenRound);
      this.AT_LEAST_ONE_SEP({
        SEP: Comma,
        DEF: () => {
          const name = this.SUBRULE(this.column);
          const definition = this.SUBRULE(this.seriesDefinition);
          this.ACTION(() => series.push(buildCreateTimeseries(name, alignedPathOf(device, name), definition)));
        },
      });
      this.CONSUME(CloseRound);
      return { kind: "createAlignedTimeseries", series };
    },
  );

  /** The definition that follows the name of a new series. */
  protected readonly seriesDefinition: ParserMethod<[], SeriesDefinition> = this.RULE("seriesDefinition", () => {
    const properties: Property[] = [];
    const alias = this.OPTION(() => {
      this.CONSUME(OpenRound);
      const name = this.SUBRULE(this.seriesAlias);
      this.CONSUME(CloseRound);
      return name;
    });
    this.OPTION1(() => this.CONSUME(K.WITH));
    const type = this.OPTION2(() => this.SUBRULE(this.dataType));
    this.MANY({
      // A comma may also begin the next aligned series.
      GATE: () => this.LA(1).tokenType !== Comma || this.LA(3).tokenType === Equal,
      DEF: () => {
        this.OPTION3(() => this.CONSUME(Comma));
        properties.push(this.SUBRULE(this.property));
      },
    });
    const lists = this.SUBRULE(this.tagsAndAttributes);
    return this.ACTION(() => ({ type, properties, ...(alias !== undefined && { alias }), ...lists }));
  });

  private readonly seriesAlias: ParserMethod<[], string> = this.RULE("seriesAlias", () => {
    const name = this.OR([{ ALT: () => this.SUBRULE(this.column) }, { ALT: () => this.CONSUME(SingleQuoted) }]);
    return this.ACTION(() => aliasOf(name));
  });

  private readonly property: ParserMethod<[], Property> = this.RULE("property", () => {
    const word = this.OR([
      { ALT: () => this.CONSUME(K.DATATYPE) },
      { ALT: () => this.CONSUME(K.ENCODING) },
      { ALT: () => this.CONSUME(K.COMPRESSION) },
      { ALT: () => this.CONSUME(K.COMPRESSOR) },
      { ALT: () => this.CONSUME(Identifier) },
      { ALT: () => this.CONSUME(SingleQuoted) },
      { ALT: () => this.CONSUME(DoubleQuoted) },
    ]);
    const key = this.ACTION(() => propertyKeyOf(word, this.syntax.takesAnySetting && this.LA(1).tokenType === Equal));
    this.CONSUME(Equal);
    return { key, value: this.SUBRULE(this.propertyValue) };
  });

  private readonly propertyValue: ParserMethod<[], PlacedText> = this.RULE("propertyValue", () => {
    const first = this.LA(1);
    const text = this.SUBRULE(this.tagText);
    return this.ACTION(() => ({ text, place: placeBetween(first, this.LA(0)) }));
  });

  private readonly pairList: ParserMethod<[], PairList> = this.RULE("pairList", () => {
    const pairs: Property[] = [];
    this.AT_LEAST_ONE_SEP({
      SEP: Comma,
      DEF: () => {
        const key = this.SUBRULE(this.propertyValue);
        this.CONSUME(Equal);
        pairs.push({ key, value: this.SUBRULE1(this.propertyValue) });
      },
    });
    return this.ACTION(() => pairsOf(pairs));
  });

  private readonly enclosedPairs: ParserMethod<[], PairList> = this.RULE("enclosedPairs", () => {
    this.CONSUME(OpenRound);
    const pairs = this.SUBRULE(this.pairList);
    this.CONSUME(CloseRound);
    return pairs;
  });

  private readonly tagsAndAttributes: ParserMethod<[], WrittenProperties> = this.RULE("tagsAndAttributes", () => {
    const tags = this.OPTION(() => {
      this.CONSUME(K.TAGS);
      return this.SUBRULE(this.enclosedPairs);
    });
    const attributes = this.OPTION1(() => {
      this.CONSUME(K.ATTRIBUTES);
      return this.SUBRULE1(this.enclosedPairs);
    });
    return { ...(tags && { tags }), ...(attributes && { attributes }) };
  });

  protected readonly alterTimeseries: ParserMethod<[], Statement> = this.RULE("alterTimeseries", () => {
    this.CONSUME(K.ALTER);
    this.CONSUME(K.TIMESERIES);
    const token = this.CONSUME(RootPath);
    const path = this.ACTION(() => seriesPathOf(token));
    const alteration = this.OR([
      { ALT: () => this.SUBRULE(this.renameKey) },
      { ALT: () => this.SUBRULE(this.setPairs) },
      { ALT: () => this.SUBRULE(this.dropKeys) },
      { ALT: () => this.SUBRULE(this.addPairs) },
      { ALT: () => this.SUBRULE(this.upsertProperties) },
    ]);
    return this.ACTION((): Statement => ({ kind: "alterTimeseries", path, alteration }));
  });

  protected readonly widenTimeseries: ParserMethod<[], Statement> = this.RULE("widenTimeseries", () => {
    this.CONSUME(K.ALTER);
    this.CONSUME(K.TIMESERIES);
    const path = this.SUBRULE(this.pathFromRoot);
    this.CONSUME(K.SET);
    this.CONSUME(K.DATA);
    this.CONSUME(K.TYPE);
    const change = this.OR([
      {
        ALT: () => {
          this.CONSUME(K.INT64);
          return "int32ToInt64" as const;
        },
      },
      {
        ALT: () => {
          this.CONSUME(K.DOUBLE);
          return this.OPTION(() => {
            this.CONSUME(K.FROM);
            this.CONSUME(K.FLOAT);
            return "floatToDouble" as const;
          });
        },
      },
    ]);
    return this.ACTION((): Statement => ({ kind: "widenTimeseries", path: path.text, change }));
  });

  protected readonly alterDevice: ParserMethod<[], Statement> = this.RULE("alterDevice", () => {
    this.CONSUME(K.ALTER);
    this.CONSUME(K.DEVICE);
    const path = this.SUBRULE(this.pathFromRoot);
    const alteration = this.OR([
      { ALT: () => this.SUBRULE(this.upsertOnDevice) },
      { ALT: () => this.SUBRULE(this.dropOnDevice) },
    ]);
    return this.ACTION((): Statement => ({ kind: "alterDevice", path: path.text, alteration }));
  });

  private readonly upsertOnDevice: ParserMethod<[], DeviceAlteration> = this.RULE("upsertOnDevice", () => {
    const word = this.CONSUME(K.UPSERT);
    const lists = this.SUBRULE(this.tagsAndAttributes);
    const without = this.OPTION(() => {
      this.CONSUME(K.WITHOUT);
      return this.CONSUME(K.TIMESERIES);
    });
    return this.ACTION((): DeviceAlteration => {
      if ((lists.tags ?? lists.attributes) !== undefined)
        return { kind: "upsert", ...lists, ...(without && { isDeviceOnly: true }) };
      throw new Fault(
        "SQL_SYNTAX",
        placeBetween(word, word),
        "expected TAGS(key=value) or ATTRIBUTES(key=value) after UPSERT",
      );
    });
  });

  private readonly dropOnDevice: ParserMethod<[], DeviceAlteration> = this.RULE(
    "dropOnDevice",
    (): DeviceAlteration => {
      const keys: string[] = [];
      this.CONSUME(K.DROP);
      const word = this.OR([{ ALT: () => this.CONSUME(K.TAGS) }, { ALT: () => this.CONSUME(K.ATTRIBUTES) }]);
      this.CONSUME(OpenRound);
      this.AT_LEAST_ONE_SEP({ SEP: Comma, DEF: () => keys.push(this.SUBRULE(this.propertyValue).text) });
      this.CONSUME(CloseRound);
      return { kind: "drop", of: word.tokenType === K.TAGS ? "tags" : "attributes", keys: [...new Set(keys)] };
    },
  );

  private readonly renameKey: ParserMethod<[], WrittenAlteration> = this.RULE("renameKey", (): WrittenAlteration => {
    this.CONSUME(K.RENAME);
    const from = this.SUBRULE(this.tagText);
    this.CONSUME(K.TO);
    return { kind: "rename", from, to: this.SUBRULE1(this.tagText) };
  });

  private readonly setPairs: ParserMethod<[], WrittenAlteration> = this.RULE("setPairs", (): WrittenAlteration => {
    this.CONSUME(K.SET);
    return { kind: "set", pairs: this.SUBRULE(this.pairList) };
  });

  private readonly dropKeys: ParserMethod<[], WrittenAlteration> = this.RULE("dropKeys", (): WrittenAlteration => {
    const keys: string[] = [];
    this.CONSUME(K.DROP);
    this.AT_LEAST_ONE_SEP({ SEP: Comma, DEF: () => keys.push(this.SUBRULE(this.tagText)) });
    return { kind: "drop", keys };
  });

  private readonly addPairs: ParserMethod<[], WrittenAlteration> = this.RULE("addPairs", (): WrittenAlteration => {
    this.CONSUME(K.ADD);
    const word = this.OR([{ ALT: () => this.CONSUME(K.TAGS) }, { ALT: () => this.CONSUME(K.ATTRIBUTES) }]);
    return { kind: word.tokenType === K.TAGS ? "addTags" : "addAttributes", pairs: this.SUBRULE(this.pairList) };
  });

  private readonly upsertProperties: ParserMethod<[], WrittenAlteration> = this.RULE("upsertProperties", () => {
    this.CONSUME(K.UPSERT);
    const alias = this.OPTION(() => {
      this.CONSUME(K.ALIAS);
      this.CONSUME(Equal);
      return this.SUBRULE(this.seriesAlias);
    });
    const lists = this.SUBRULE(this.tagsAndAttributes);
    return this.ACTION((): WrittenAlteration => ({ kind: "upsert", ...(alias !== undefined && { alias }), ...lists }));
  });
}
