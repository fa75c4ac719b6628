export interface SmtpServer {
  readonly host: string;
  readonly port: number;
  /** With `starttls`, nothing is sent to a server that does not offer it. */
  readonly tls: "starttls" | "implicit" | "none";
  /** The name with which this host greets the server. By default, the mailer chooses one. */
  readonly helo?: string | undefined;
  readonly login?: { readonly user: string; readonly password: string } | undefined;
}

/** A plain-text message. */
export interface Mail {
  readonly from: string;
  readonly to: readonly string[];
  readonly subject: string;
  readonly text: string;
}

export interface RefusedRecipient {
  /** The position in `to`. */
  readonly index: number;
  readonly status: number | undefined;
}

/** Outgoing e-mail. */
export interface Mailer {
  /**
   * Resolves if the server accepts the message for at least one recipient, and returns the others. Rejects with the
   * signal's reason, or with NET_UNREACHABLE. That error quotes neither the login nor an address. If the server
   * refused the content for good, its detail `status` is the SMTP status.
   */
  send(server: SmtpServer, mail: Mail, signal: AbortSignal): Promise<readonly RefusedRecipient[]>;
}
