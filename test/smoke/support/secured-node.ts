import { readFileSync } from "node:fs";
import { succeeded } from "../../support/backups.ts";
import { LocalCluster } from "../../support/local-cluster.ts";
import type { Sql } from "../../support/sql.ts";
import { outputOf } from "./programs.ts";

const ROOT_PASSWORD = "root's password";

/** One node that accepts only TLS connections, and only callers with a password. */
export class SecuredNode extends LocalCluster {
  /** The certificate of the CA that signed the node's certificate. */
  get caFile(): string {
    return `${this.directory}/certs/ca.crt`;
  }

  async start(): Promise<void> {
    const certs = `${this.directory}/certs`;
    await outputOf("certs.sh", ["--out", certs, "127.0.0.1"]);
    const files = { tls_certificate: `${certs}/127.0.0.1.crt`, tls_key: `${certs}/127.0.0.1.key` };
    await this.create(1, { tls: "required", tls_authorities: this.caFile, ...files });
    const args = ["--data", this.node(1).dataDirectory, "--tls-ca", this.caFile];
    await succeeded(this.run("set-root-password.sh", args, { env: { RINGTIDE_NEW_PASSWORD: ROOT_PASSWORD } }));
  }

  get tls(): { readonly authorities: string } {
    return { authorities: readFileSync(this.caFile, "utf8") };
  }

  login(user: string, password: string): Promise<Sql> {
    return this.connect({ tls: this.tls, user, password });
  }

  loginAsRoot(): Promise<Sql> {
    return this.login("root", ROOT_PASSWORD);
  }
}
