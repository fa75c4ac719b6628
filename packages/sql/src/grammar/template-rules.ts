import { isNode, nameOfNode, splitPath } from "@ringtide/common";
import type { IToken, ParserMethod } from "chevrotain";
import type { TemplateChange, TemplateColumn, TemplateListing } from "../ast/template-statements.ts";
import { buildCreateTimeseries, type SeriesDefinition } from "../checks/definitions.ts";
import { exactPathOf, placeOf } from "./operand.ts";
import { ShowRules } from "./show-rules.ts";
import { CloseRound, Comma, Fault, K, locate, OpenRound, quote, RootPath } from "./tokens.ts";

/** Grammar rules for templates. */
export class TemplateRules extends ShowRules {
  /** The template statements that can be recognized by their second word. */
  protected readonly templateStatement: ParserMethod<[], TemplateChange | TemplateListing> = this.RULE(
    "templateStatement",
    () =>
      this.OR([
        { ALT: (): TemplateChange | TemplateListing => this.SUBRULE(this.createTemplate) },
        { ALT: () => this.SUBRULE(this.alterTemplate) },
        { ALT: () => this.SUBRULE(this.setTemplate) },
        { ALT: () => this.SUBRULE(this.unsetTemplate) },
        { ALT: () => this.SUBRULE(this.showOfTemplate) },
        {
          ALT: (): TemplateChange => {
            this.CONSUME(K.DROP);
            return { kind: "dropTemplate", template: this.SUBRULE(this.namedTemplate) };
          },
        },
        {
          ALT: () => {
            this.CONSUME(K.DEACTIVATE);
            return this.SUBRULE(this.deactivated);
          },
        },
      ]),
  );

  private readonly createTemplate: ParserMethod<[], TemplateChange> = this.RULE(
    "createTemplate",
    (): TemplateChange => {
      this.CONSUME(K.CREATE);
      const template = this.SUBRULE(this.namedTemplate);
      const isAligned = this.OPTION(() => this.CONSUME(K.ALIGNED)) !== undefined;
      const series = this.OPTION1(() => this.SUBRULE(this.templateColumns)) ?? [];
      return { kind: "createTemplate", template, isAligned, series };
    },
  );

  private readonly alterTemplate: ParserMethod<[], TemplateChange> = this.RULE("alterTemplate", (): TemplateChange => {
    this.CONSUME(K.ALTER);
    const template = this.SUBRULE(this.namedTemplate);
    this.CONSUME(K.ADD);
    return { kind: "alterTemplate", template, added: this.SUBRULE(this.templateColumns) };
  });

  private readonly setTemplate: ParserMethod<[], TemplateChange> = this.RULE("setTemplate", (): TemplateChange => {
    this.CONSUME(K.SET);
    const template = this.SUBRULE(this.namedTemplate);
    this.CONSUME(K.TO);
    return { kind: "setTemplate", template, path: this.SUBRULE(this.templatePath) };
  });

  private readonly unsetTemplate: ParserMethod<[], TemplateChange> = this.RULE("unsetTemplate", (): TemplateChange => {
    this.CONSUME(K.UNSET);
    const template = this.SUBRULE(this.namedTemplate);
    this.CONSUME(K.FROM);
    return { kind: "unsetTemplate", template, path: this.SUBRULE(this.templatePath) };
  });

  /** Follows CREATE. */
  protected readonly newSeriesOfTemplate: ParserMethod<[], TemplateChange> = this.RULE(
    "newSeriesOfTemplate",
    (): TemplateChange => {
      this.CONSUME(K.TIMESERIES);
      this.OR([{ ALT: () => this.CONSUME(K.OF) }, { ALT: () => this.CONSUME(K.USING) }]);
      this.SUBRULE(this.templateWord);
      this.CONSUME(K.ON);
      return { kind: "activateTemplate", devices: [this.SUBRULE(this.templatePath)] };
    },
  );

  /** Follows DELETE or DROP. */
  protected readonly oldSeriesOfTemplate: ParserMethod<[], TemplateChange> = this.RULE("oldSeriesOfTemplate", () => {
    this.CONSUME(K.TIMESERIES);
    this.CONSUME(K.OF);
    return this.SUBRULE(this.deactivated);
  });

  private readonly deactivated: ParserMethod<[], TemplateChange> = this.RULE("deactivated", (): TemplateChange => {
    this.SUBRULE(this.templateWord);
    const template = this.OPTION({
      GATE: () => this.LA(1).tokenType !== K.FROM,
      DEF: () => this.SUBRULE(this.templateName),
    });
    this.CONSUME(K.FROM);
    const paths = this.SUBRULE(this.pathsFromRoot);
    return this.ACTION(() => ({ kind: "deactivateTemplate", template, devices: paths.map(({ text }) => text) }));
  });

  private readonly showOfTemplate: ParserMethod<[], TemplateListing> = this.RULE("showOfTemplate", () => {
    this.CONSUME(K.SHOW);
    return this.OR([
      {
        ALT: (): TemplateListing => {
          this.CONSUME(K.NODES);
          this.CONSUME(K.IN);
          return { kind: "showTemplateSeries", template: this.SUBRULE(this.namedTemplate) };
        },
      },
      {
        ALT: (): TemplateListing => {
          this.CONSUME(K.PATHS);
          this.CONSUME(K.SET);
          return { kind: "showTemplatePaths", template: this.SUBRULE1(this.namedTemplate) };
        },
      },
      {
        ALT: (): TemplateListing => {
          this.CONSUME1(K.PATHS);
          const devices = this.OPTION(() => this.SUBRULE(this.pathFromRoot))?.text;
          this.CONSUME(K.USING);
          return { kind: "showTemplateDevices", template: this.SUBRULE2(this.namedTemplate), devices };
        },
      },
    ]);
  });

  /** [SCHEMA | DEVICE] TEMPLATE. IoTDB 0.13 may omit the first word, and 1.3 introduced DEVICE. */
  private readonly templateWord: ParserMethod<[], void> = this.RULE("templateWord", () => {
    this.OPTION(() => this.OR([{ ALT: () => this.CONSUME(K.SCHEMA) }, { ALT: () => this.CONSUME(K.DEVICE) }]));
    this.CONSUME(K.TEMPLATE);
  });

  private readonly namedTemplate: ParserMethod<[], string> = this.RULE("namedTemplate", () => {
    this.SUBRULE(this.templateWord);
    return this.SUBRULE(this.templateName);
  });

  private readonly templateName: ParserMethod<[], string> = this.RULE("templateName", () => {
    const name = this.SUBRULE(this.column);
    return this.ACTION(() => templateNameOf(name));
  });

  private readonly templatePath: ParserMethod<[], string> = this.RULE("templatePath", () => {
    const path = this.CONSUME(RootPath);
    return this.ACTION(() => exactPathOf(path, "path for a template"));
  });

  private readonly templateColumns: ParserMethod<[], TemplateColumn[]> = this.RULE("templateColumns", () => {
    const series: TemplateColumn[] = [];
    this.CONSUME(OpenRound);
    this.AT_LEAST_ONE_SEP({
      SEP: Comma,
      DEF: () => {
        const name = this.SUBRULE(this.column);
        this.OR([
          {
            GATE: () => this.#isAtGroup(),
            IGNORE_AMBIGUITIES: true,
            ALT: () => {
              const group = this.SUBRULE(this.alignedGroup);
              this.ACTION(() => {
                for (const [member, definition] of group) series.push(columnOf(member, definition, name));
              });
            },
          },
          {
            ALT: () => {
              const definition = this.SUBRULE(this.seriesDefinition);
              this.ACTION(() => series.push(columnOf(name, definition)));
            },
          },
        ]);
      },
    });
    this.CONSUME(CloseRound);
    return series;
  });

  /** The part after `GPS` in `GPS [ALIGNED] (lat FLOAT, lon FLOAT)`. */
  private readonly alignedGroup: ParserMethod<[], [IToken, SeriesDefinition][]> = this.RULE("alignedGroup", () => {
    const members: [IToken, SeriesDefinition][] = [];
    this.OPTION(() => this.CONSUME(K.ALIGNED));
    this.CONSUME(OpenRound);
    this.AT_LEAST_ONE_SEP({
      SEP: Comma,
      DEF: () => members.push([this.SUBRULE(this.column), this.SUBRULE(this.seriesDefinition)]),
    });
    this.CONSUME(CloseRound);
    return members;
  });

  /** False for `s (alias)`. */
  #isAtGroup(): boolean {
    const next = this.LA(1).tokenType;
    return next === K.ALIGNED || (next === OpenRound && this.LA(3).tokenType !== CloseRound);
  }
}

function templateNameOf(token: IToken): string {
  if (isNode(token.image)) return nameOfNode(token.image);
  throw new Fault(
    "SQL_SEMANTIC",
    placeOf(token),
    `${quote(token.image)} is not a valid template name: put it in backquotes`,
  );
}

/** The name of a series in a template, or its path below the device. */
function relativePathOf(token: IToken, group?: IToken): string {
  const path = group === undefined ? token.image : `${group.image}.${token.image}`;
  locate(placeOf(token), () => splitPath(`root.${path}`));
  return path;
}

function columnOf(name: IToken, definition: SeriesDefinition, group?: IToken): TemplateColumn {
  const measurement = relativePathOf(name, group);
  const series = buildCreateTimeseries(name, measurement, definition);
  const extra = (["alias", "tags", "attributes", "settings"] as const).find((key) => series[key] !== undefined);
  if (extra !== undefined)
    throw new Fault(
      "UNSUPPORTED",
      placeOf(name),
      `series in a template cannot have ${extra}: only a type, an encoding and a compression`,
    );
  const { type, encoding, compression } = series;
  return { measurement, type, encoding, compression, ...(group && { isAligned: true }) };
}
