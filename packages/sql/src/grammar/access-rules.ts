import { EOF, type IToken, type ParserMethod, type TokenType } from "chevrotain";
import type { TokenStatement } from "../ast/access-statements.ts";
import type { AccessStatement, Grantee } from "../ast/ast.ts";
import {
  lifetimeMsOf,
  nameBesideToken,
  nameOf,
  newNameOf,
  newPasswordOf,
  privilegePathOf,
  privilegesIn,
} from "../checks/access.ts";
import { placeOf } from "./operand.ts";
import { SelectRules } from "./select-rules.ts";
import {
  Comma,
  DateTime,
  Decimal,
  DoubleQuoted,
  DurationText,
  Fault,
  Integer,
  K,
  RootPath,
  Semicolon,
  SingleQuoted,
  SuffixPath,
  Word,
} from "./tokens.ts";

/** The grantee, privileges and paths of a GRANT or REVOKE. */
type PrivilegesOfOne = Omit<Extract<AccessStatement, { privileges: unknown }>, "kind">;

const GRANTEE_WORDS: ReadonlySet<TokenType> = new Set([K.PRIVILEGES, K.USER, K.ROLE]);

/** Grammar rules for users, roles, privileges and tokens. */
export class AccessRules extends SelectRules {
  protected readonly newUser: ParserMethod<[], AccessStatement> = this.RULE("newUser", () => {
    this.CONSUME(K.USER);
    const name = this.SUBRULE(this.accessName);
    const password = this.SUBRULE(this.password);
    return this.ACTION(
      (): AccessStatement => ({
        kind: "createUser",
        user: newNameOf("user", name),
        password: newPasswordOf(password),
      }),
    );
  });

  protected readonly newRole: ParserMethod<[], AccessStatement> = this.RULE("newRole", () => {
    this.CONSUME(K.ROLE);
    const name = this.SUBRULE(this.accessName);
    return this.ACTION((): AccessStatement => ({ kind: "createRole", role: newNameOf("role", name) }));
  });

  protected readonly oldUser: ParserMethod<[], AccessStatement> = this.RULE("oldUser", () => {
    this.CONSUME(K.USER);
    const name = this.SUBRULE(this.accessName);
    return this.ACTION((): AccessStatement => ({ kind: "dropUser", user: nameOf(name) }));
  });

  protected readonly oldRole: ParserMethod<[], AccessStatement> = this.RULE("oldRole", () => {
    this.CONSUME(K.ROLE);
    const name = this.SUBRULE(this.accessName);
    return this.ACTION((): AccessStatement => ({ kind: "dropRole", role: nameOf(name) }));
  });

  protected readonly alterUser: ParserMethod<[], AccessStatement> = this.RULE("alterUser", () => {
    this.CONSUME(K.ALTER);
    this.CONSUME(K.USER);
    const name = this.SUBRULE(this.accessName);
    this.CONSUME(K.SET);
    this.CONSUME(K.PASSWORD);
    const password = this.SUBRULE(this.password);
    return this.ACTION(
      (): AccessStatement => ({ kind: "setPassword", user: nameOf(name), password: newPasswordOf(password) }),
    );
  });

  protected readonly newToken: ParserMethod<[], TokenStatement> = this.RULE("newToken", () => {
    this.CONSUME(K.TOKEN);
    const name = this.SUBRULE(this.accessName);
    const user = this.SUBRULE(this.tokenOwner);
    this.CONSUME(K.EXPIRES);
    const lifetime = this.OR([{ ALT: () => this.CONSUME(DurationText) }, { ALT: () => this.CONSUME(K.NEVER) }]);
    return this.ACTION(
      (): TokenStatement => ({
        kind: "createToken",
        name: newNameOf("token", name),
        user,
        lifetimeMs: lifetime.tokenType === K.NEVER ? undefined : lifetimeMsOf(lifetime),
      }),
    );
  });

  protected readonly oldToken: ParserMethod<[], TokenStatement> = this.RULE("oldToken", () => {
    this.CONSUME(K.TOKEN);
    const name = this.SUBRULE(this.accessName);
    const user = this.SUBRULE(this.tokenOwner);
    return this.ACTION((): TokenStatement => ({ kind: "dropToken", name: nameBesideToken(name), user }));
  });

  protected readonly showTokens: ParserMethod<[], TokenStatement> = this.RULE("showTokens", (): TokenStatement => {
    this.CONSUME(K.TOKENS);
    return { kind: "showTokens", user: this.SUBRULE(this.tokenOwner) };
  });

  private readonly tokenOwner: ParserMethod<[], string | undefined> = this.RULE("tokenOwner", () =>
    this.OPTION(() => {
      this.CONSUME(K.FOR);
      this.CONSUME(K.USER);
      const name = this.SUBRULE(this.accessName);
      return this.ACTION(() => nameBesideToken(name));
    }),
  );

  protected readonly grant: ParserMethod<[], AccessStatement> = this.RULE("grant", () => {
    this.CONSUME(K.GRANT);
    return this.OR({
      DEF: [
        {
          GATE: () => this.#isRoleBefore(K.TO),
          ALT: (): AccessStatement => {
            const role = this.SUBRULE(this.roleToMove);
            this.CONSUME(K.TO);
            const user = this.SUBRULE(this.accessName);
            return this.ACTION((): AccessStatement => ({ kind: "grantRole", role: nameOf(role), user: nameOf(user) }));
          },
        },
        {
          GATE: () => this.#isGranteeNext(),
          ALT: (): AccessStatement => ({ kind: "grantPrivileges", ...this.SUBRULE(this.privilegesOfOne) }),
        },
        {
          ALT: (): AccessStatement => {
            const granted = this.SUBRULE(this.privilegesOnPaths);
            this.CONSUME1(K.TO);
            const one = this.SUBRULE(this.granteeWithName);
            this.OPTION(() => this.SUBRULE(this.grantOption));
            return { kind: "grantPrivileges", ...one, ...granted };
          },
        },
      ],
      IGNORE_AMBIGUITIES: true,
    });
  });

  protected readonly revoke: ParserMethod<[], AccessStatement> = this.RULE("revoke", () => {
    this.CONSUME(K.REVOKE);
    return this.OR({
      DEF: [
        {
          GATE: () => this.#isRoleBefore(K.FROM),
          ALT: (): AccessStatement => {
            const role = this.SUBRULE(this.roleToMove);
            this.CONSUME(K.FROM);
            const user = this.SUBRULE(this.accessName);
            return this.ACTION((): AccessStatement => ({ kind: "revokeRole", role: nameOf(role), user: nameOf(user) }));
          },
        },
        {
          GATE: () => this.#isGranteeNext(),
          ALT: (): AccessStatement => ({ kind: "revokePrivileges", ...this.SUBRULE(this.privilegesOfOne) }),
        },
        {
          ALT: (): AccessStatement => {
            const revoked = this.SUBRULE(this.privilegesOnPaths);
            this.CONSUME1(K.FROM);
            return { kind: "revokePrivileges", ...this.SUBRULE(this.granteeWithName), ...revoked };
          },
        },
      ],
      IGNORE_AMBIGUITIES: true,
    });
  });

  /**
   * True in `GRANT role TO …` and `GRANT ROLE role TO …`, also for a role named `user`. False in `GRANT USER to
   * PRIVILEGES …`, where `to` is the name of a user, and in `GRANT READ TO USER …`.
   */
  #isRoleBefore(word: TokenType): boolean {
    const isComplete = [EOF, Semicolon].includes(this.LA(4).tokenType);
    if (this.LA(2).tokenType === word) return isComplete || !GRANTEE_WORDS.has(this.LA(3).tokenType);
    return this.LA(1).tokenType === K.ROLE && this.LA(3).tokenType === word;
  }

  #isGranteeNext(): boolean {
    return [K.USER, K.ROLE].includes(this.LA(1).tokenType);
  }

  /** The role in GRANT or REVOKE. IoTDB also allows WATERMARK_EMBEDDING at this position. */
  private readonly roleToMove: ParserMethod<[], IToken> = this.RULE("roleToMove", () => {
    this.OPTION({ GATE: () => ![K.TO, K.FROM].includes(this.LA(2).tokenType), DEF: () => this.CONSUME(K.ROLE) });
    const role = this.SUBRULE(this.accessName);
    this.ACTION(() => {
      if (role.image.toUpperCase() === "WATERMARK_EMBEDDING")
        throw new Fault(
          "UNSUPPORTED",
          placeOf(role),
          "WATERMARK_EMBEDDING is not supported: values are returned as they were written. The audit log records who logged in",
        );
    });
    return role;
  });

  private readonly privilegesOfOne: ParserMethod<[], PrivilegesOfOne> = this.RULE("privilegesOfOne", () => {
    const one = this.SUBRULE(this.granteeWithName);
    this.CONSUME(K.PRIVILEGES);
    return { ...one, ...this.SUBRULE(this.privilegesOnPaths) };
  });

  private readonly privilegesOnPaths: ParserMethod<[], Pick<PrivilegesOfOne, "privileges" | "paths">> = this.RULE(
    "privilegesOnPaths",
    () => {
      const listed: IToken[] = [];
      this.AT_LEAST_ONE_SEP({ SEP: Comma, DEF: () => listed.push(this.SUBRULE(this.privilege)) });
      const paths = this.SUBRULE(this.onPaths);
      return this.ACTION(() => ({ privileges: privilegesIn(listed, paths), paths }));
    },
  );

  private readonly granteeWithName: ParserMethod<[], Pick<PrivilegesOfOne, "grantee" | "name">> = this.RULE(
    "granteeWithName",
    () => {
      const grantee = this.SUBRULE(this.grantee);
      const name = this.SUBRULE(this.accessName);
      return this.ACTION(() => ({ grantee, name: nameOf(name) }));
    },
  );

  /** Rejects WITH GRANT OPTION. In Ringtide, granting privileges requires GRANT_USER_PRIVILEGE instead. */
  private readonly grantOption: ParserMethod<[], never> = this.RULE("grantOption", () => {
    const word = this.CONSUME(K.WITH);
    return this.ACTION(() => {
      const message = "WITH GRANT OPTION is not supported: GRANT_USER_PRIVILEGE lets a user grant all privileges";
      throw new Fault("UNSUPPORTED", placeOf(word), message);
    });
  });

  protected readonly list: ParserMethod<[], AccessStatement> = this.RULE("list", () => {
    this.CONSUME(K.LIST);
    return this.OR([
      { ALT: () => this.SUBRULE(this.usersOfRole) },
      { ALT: () => this.SUBRULE(this.rolesOfUser) },
      {
        ALT: () => {
          this.CONSUME(K.ALL);
          return this.OR1([
            { ALT: () => this.SUBRULE1(this.usersOfRole) },
            { ALT: () => this.SUBRULE1(this.rolesOfUser) },
          ]);
        },
      },
      { ALT: () => this.SUBRULE(this.privilegesForPaths) },
      { ALT: () => this.SUBRULE(this.allPrivileges) },
      {
        ALT: (): AccessStatement => {
          this.CONSUME(K.USER);
          return { kind: "listUsers", role: undefined };
        },
      },
      {
        ALT: (): AccessStatement => {
          this.CONSUME(K.ROLE);
          return { kind: "listRoles", user: undefined };
        },
      },
    ]);
  });

  private readonly usersOfRole: ParserMethod<[], AccessStatement> = this.RULE("usersOfRole", () => {
    this.CONSUME(K.USER);
    this.CONSUME(K.OF);
    this.CONSUME(K.ROLE);
    const role = this.SUBRULE(this.accessName);
    return this.ACTION((): AccessStatement => ({ kind: "listUsers", role: nameOf(role) }));
  });

  private readonly rolesOfUser: ParserMethod<[], AccessStatement> = this.RULE("rolesOfUser", () => {
    this.CONSUME(K.ROLE);
    this.CONSUME(K.OF);
    this.CONSUME(K.USER);
    const user = this.SUBRULE(this.accessName);
    return this.ACTION((): AccessStatement => ({ kind: "listRoles", user: nameOf(user) }));
  });

  private readonly privilegesForPaths: ParserMethod<[], AccessStatement> = this.RULE("privilegesForPaths", () => {
    this.CONSUME(K.PRIVILEGES);
    this.OPTION(() => this.CONSUME(K.OF));
    const one = this.SUBRULE(this.granteeWithName);
    const paths = this.SUBRULE(this.onPaths);
    return this.ACTION((): AccessStatement => ({ kind: "listPrivileges", ...one, paths }));
  });

  /** LIST USER PRIVILEGES name, the form of IoTDB 0.12. */
  private readonly allPrivileges: ParserMethod<[], AccessStatement> = this.RULE("allPrivileges", () => {
    const grantee = this.SUBRULE(this.grantee);
    this.CONSUME(K.PRIVILEGES);
    const name = this.SUBRULE(this.accessName);
    return this.ACTION((): AccessStatement => ({ kind: "listPrivileges", grantee, name: nameOf(name), paths: [] }));
  });

  private readonly grantee: ParserMethod<[], Grantee> = this.RULE("grantee", () => {
    const token = this.OR([{ ALT: () => this.CONSUME(K.USER) }, { ALT: () => this.CONSUME(K.ROLE) }]);
    return this.ACTION(() => (token.tokenType === K.USER ? "user" : "role"));
  });

  /** The name of a user, role or token. A bare word can look like a path (`root`), a number or a date. */
  protected readonly accessName: ParserMethod<[], IToken> = this.RULE("accessName", () =>
    this.OR([
      { ALT: () => this.CONSUME(Word) },
      { ALT: () => this.CONSUME(SingleQuoted) },
      { ALT: () => this.CONSUME(DoubleQuoted) },
      { ALT: () => this.CONSUME(RootPath) },
      { ALT: () => this.CONSUME(SuffixPath) },
      { ALT: () => this.CONSUME(Integer) },
      { ALT: () => this.CONSUME(DurationText) },
      { ALT: () => this.CONSUME(Decimal) },
      { ALT: () => this.CONSUME(DateTime) },
    ]),
  );

  private readonly password: ParserMethod<[], IToken> = this.RULE("password", () =>
    this.OR([{ ALT: () => this.CONSUME(SingleQuoted) }, { ALT: () => this.CONSUME(DoubleQuoted) }]),
  );

  private readonly privilege: ParserMethod<[], IToken> = this.RULE("privilege", () =>
    this.OR([
      { ALT: () => this.CONSUME(Word) },
      { ALT: () => this.CONSUME(SingleQuoted) },
      { ALT: () => this.CONSUME(DoubleQuoted) },
    ]),
  );

  private readonly onPaths: ParserMethod<[], readonly string[]> = this.RULE("onPaths", () => {
    const paths: IToken[] = [];
    this.OPTION(() => {
      this.CONSUME(K.ON);
      this.AT_LEAST_ONE_SEP({ SEP: Comma, DEF: () => paths.push(this.CONSUME(RootPath)) });
    });
    return this.ACTION(() => [...new Set(paths.map(privilegePathOf))]);
  });
}
