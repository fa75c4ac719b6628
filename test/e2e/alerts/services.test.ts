import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer as createTlsServer } from "node:https";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { text } from "node:stream/consumers";
import { getCACertificates, setDefaultCACertificates } from "node:tls";
import type { Clock } from "@ringtide/common";
import { holdingClock } from "@ringtide/common/node";
import { systemHttp } from "@ringtide/common/node/http";
import { heloName, systemMailer } from "@ringtide/common/node/mail";
import { NodeReceivers, parseReceivers } from "@ringtide/session";
import { eventually } from "@ringtide/testkit/testing";
import { describe, expect, it, onTestFinished } from "vitest";
import { loopbackCertificate, MAIL_LOGIN, startMailServer } from "../../support/mail-server.ts";
import { temporaryDirectory } from "../../support/scripts.ts";
import { hasTinyproxy, Tinyproxy } from "../../support/tinyproxy.ts";
import { startChat } from "./chat-mocks.ts";

const alertOf = (device: string, name = "hot") => ({
  name,
  instance: { device },
  labels: {},
  annotations: { t: "93" },
  startsAtMs: 0,
});
const HOT = [alertOf("root.a.oven")];
const RUNBOOK = `https://www.wiki.test/a_b/@ops/${"x".repeat(215)}?q=1&r=2`;
const LINKED = { ...alertOf("http://evil.test"), labels: { runbook: RUNBOOK, owner: "ops@plant.test" } };
const MARKUP = "a\r\nBcc: b@c.test\r\n.\r\n@everyone <@1> ``` *b* <b>[x](http://a.test) www.a.test {{DATE(1)}}";

function senderTo(entry: object, options: Partial<ConstructorParameters<typeof NodeReceivers>[0]> = {}) {
  const config = { file: "", receivers: parseReceivers(JSON.stringify({ ops: entry })) };
  const receivers = new NodeReceivers({
    http: systemHttp,
    mailer: systemMailer,
    clock: holdingClock,
    clusterName: "plant",
    nowMs: Date.now,
    config: () => config,
    ...options,
  });
  return (alerts = HOT, signal = new AbortController().signal) => receivers.send("ops", alerts, signal);
}

function trust(authorityFile: string): void {
  const trusted = getCACertificates();
  onTestFinished(() => setDefaultCACertificates(trusted));
  setDefaultCACertificates([readFileSync(authorityFile, "utf8")]);
}

function expectMarkupAsText(message: string, lines: number): void {
  expect(message.trim().split("\n")).toHaveLength(lines);
  expect(message).not.toMatch(/@\w|:\/\/|www\.|``|\{\{/);
  expect(message.replaceAll("\u200b", "")).toContain(JSON.stringify(MARKUP).slice(1, -1));
}

function expectOnlyAuthorsLink(message: string): void {
  expect(message.match(/https?:\/\/\S+/g)).toEqual([RUNBOOK]);
  expect(message).toContain("owner = ops@plant.test");
}

describe.each(["teams", "discord", "telegram", "ntfy"] as const)("%s", (kind) => {
  async function start() {
    const chat = await startChat(kind);
    return { ...chat, send: senderTo({ [kind]: chat.url, ...(kind === "telegram" && { chat: -100 }) }) };
  }

  it("shows line breaks, markup, links and mentions as text", async () => {
    const { send, messages } = await start();
    await send([alertOf(MARKUP, MARKUP)]);
    expectMarkupAsText(messages.join(), 2);
  });

  it("has the author's link once, outside of preformatted text, however many instances fire", async () => {
    const { send, messages, bodies } = await start();
    await send(Array.from({ length: 1000 }, () => LINKED));
    expectOnlyAuthorsLink(messages.join());
    if (kind === "teams") expect(bodies[0]).toContain(JSON.stringify({ type: "Action.OpenUrl", url: RUNBOOK }));
    if (kind === "discord") expect(JSON.parse(bodies.join()).content.split("```")[2]).toContain(RUNBOOK);
    if (kind === "telegram") {
      const { text, entities } = JSON.parse(bodies.join());
      expect(text.slice(entities[0].length)).toContain(RUNBOOK);
    }
  });

  it.each(["d", "炉", "🔥", '"@\n'])(
    "fits 1,000 instances named with %j and another rule into one message",
    async (part) => {
      const { send, messages } = await start();
      const many = Array.from({ length: 1000 }, (_, i) => alertOf(`${part.repeat(301)}${i}`));
      await Promise.all([send(many), send([alertOf("root.a.tank", "low")])]);
      expect(messages).toEqual([expect.stringMatching(/^hot, low: 1001 firing \(plant\)\n/)]);
      const message = messages.join();
      const omitted = 1000 - (message.match(/^FIRING hot/gm)?.length ?? 0);
      expect(message).toContain(`and ${omitted} more (${omitted} firing)`);
      expect(message).toContain("FIRING low: device = root.a.tank; t = 93; 1970-01-01 00:00:00 UTC");
      expect(message.isWellFormed()).toBe(true);
    },
  );

  it("fits an alert whose texts are all too long", async () => {
    const { send, messages } = await start();
    const long = "炉".repeat(5000);
    const links = Object.fromEntries(Array.from({ length: 15 }, (_, i) => [`link${i}`, RUNBOOK]));
    const alert = { ...alertOf(long, long), labels: { long, ...links }, annotations: { t: long } };
    await send([alert, alert]);
    expect(messages).toEqual([expect.stringContaining("炉…炉")]);
  });

  it("gets no request during the pause that it asks for", async () => {
    const { send, refusals, bodies } = await start();
    const body = JSON.stringify({ ok: false, error_code: 429, parameters: { retry_after: 300 } });
    refusals.push(kind === "telegram" ? { status: 429, body } : { status: 429, headers: { "retry-after": "300" } });
    await expect(send()).rejects.toThrow("HTTP 429 (requests pause for 5 min)");
    await expect(send()).rejects.toThrow("HTTP 429");
    expect(bodies).toHaveLength(1);
  });

  it("fails with advice, and without its secret", async () => {
    const { send, refusals } = await start();
    refusals.push({ status: 401, body: "SECRET" });
    await expect(send()).rejects.toThrow(/^(?!.*SECRET).*HTTP 401 \(check the/);
  });
});

it.each([
  ["discord", 404, '{"message": "Unknown Webhook", "code": 10015}', "URL; requests pause for 60 min"],
  ["discord", 401, '{"message": "Invalid Webhook Token", "code": 50027}', "URL; requests pause for 60 min"],
  ["ntfy", 429, '{"code":42908,"http":429}', "daily quota is used up; requests pause for 10 min"],
  ["ntfy", 429, '{"code":42901,"http":429}', "requests pause for 60 s"],
] as const)("%s is left alone after HTTP %i with %s", async (kind, status, body, hint) => {
  const { url, refusals, bodies } = await startChat(kind);
  const send = senderTo({ [kind]: url });
  refusals.push({ status, body });
  await expect(send()).rejects.toThrow(hint);
  await expect(send()).rejects.toThrow(hint);
  expect(bodies).toHaveLength(1);
});

it("a Telegram group gets its messages after it has become a supergroup", async () => {
  const { url, refusals, bodies, messages } = await startChat("telegram");
  refusals.push({ status: 400, body: '{"ok":false,"error_code":400,"parameters":{"migrate_to_chat_id":-1007}}' });
  await senderTo({ telegram: url, chat: -100 })();
  expect(bodies.map((body) => JSON.parse(body).chat_id)).toEqual(["-100", "-1007"]);
  expect(messages).toHaveLength(1);
});

describe("a webhook with the address of Teams", () => {
  it("gets a card in addition to its fields", async () => {
    const { url, messages, bodies } = await startChat("teams");
    await senderTo({ webhook: url })();
    expect(messages).toEqual([expect.stringContaining("FIRING hot: device = root.a.oven")]);
    expect(JSON.parse(bodies.join())).toMatchObject({ version: "4", alerts: [{ status: "firing" }] });
  });

  it("fails if a connector reports an error with status 200", async () => {
    const { url, refusals } = await startChat("teams");
    refusals.push({ status: 200, body: "Microsoft Teams endpoint returned HTTP error 429 with ContextId 1" });
    await expect(senderTo({ webhook: new URL("/webhookb2/a@b/IncomingWebhook/c/d", url) })()).rejects.toThrow(
      "HTTP 429",
    );
  });
});

it.runIf(hasTinyproxy).each(["http", "https"])("an %s receiver is reached only through its proxy", async (scheme) => {
  const { authorityFile, ...certificate } = await loopbackCertificate();
  trust(authorityFile);
  const { url, messages } = await startChat("teams", scheme === "https" ? createTlsServer(certificate) : undefined);
  const connectPort = Number(new URL(url).port);
  const proxy = await Tinyproxy.create({ directory: temporaryDirectory(), user: "u", password: "a-b", connectPort });
  onTestFinished(() => proxy.kill());
  await proxy.start();
  const send = (password: string) => senderTo({ teams: url, proxy: `http://u:${password}@127.0.0.1:${proxy.port}` })();
  await expect(send("SECRET")).rejects.toThrow(/^(?!.*SECRET).*through the proxy 127/);
  await send("a%2Db");
  expect(messages).toHaveLength(1);
});

describe("e-mail", () => {
  const mailTo = (smtp: string, fields = {}) => senderTo({ email: "ops@plant.test", smtp, ...MAIL_LOGIN, ...fields });

  it.each(["starttls", "implicit"])("is sent with tls = %s and a password, and names stay text", async (tls) => {
    const { address, authorityFile, mails } = await startMailServer({ secure: tls === "implicit" });
    trust(authorityFile);
    await mailTo(address, { tls })([alertOf(MARKUP, MARKUP)]);
    expect(mails).toMatchObject([{ to: ["ops@plant.test"], isEncrypted: true }]);
    expect(mails[0]?.headers).toMatch(/^Content-Type: text\/plain/m);
    expect(mails[0]?.headers).not.toMatch(/^Bcc/m);
    expectMarkupAsText(mails[0]?.body ?? "", 1);
  });

  const relay = (smtp: string, fields = {}) =>
    senderTo({ email: "ops@plant.test", from: "db@plant.test", smtp, tls: "none", ...fields });

  it("has the author's link on a line of its own", async () => {
    const { address, mails } = await startMailServer({ authOptional: true });
    await relay(address)([LINKED]);
    expectOnlyAuthorsLink(mails[0]?.body ?? "");
  });

  it("greets a strict relay with a full name, or with that of the setting", async () => {
    const names: string[] = [];
    const { address } = await startMailServer({
      authOptional: true,
      onMailFrom(_, { hostNameAppearsAs }, done) {
        names.push(hostNameAppearsAs);
        done(/^[\w-]+(\.[\w-]+)+$/.test(hostNameAppearsAs) ? null : new Error("need fully-qualified hostname"));
      },
    });
    await relay(address)();
    await relay(address, { helo: "db1.plant.test" })();
    expect(names).toEqual([expect.any(String), "db1.plant.test"]);
  });

  it.each([
    ["db1.plant.test", "db@mail.test", "10.0.0.5", "db1.plant.test"],
    ["raspberrypi", "db@mail.test", "10.0.0.5", "mail.test"],
    ["localhost.localdomain", "db@mail.test", "10.0.0.5", "mail.test"],
    ["Annas-Mac.local", "db@mail.test", "10.0.0.5", "mail.test"],
    ["db_1.plant.test", "db@mail.test", "10.0.0.5", "mail.test"],
    ["10.0.0.5", "db@plant", "10.0.0.5", "[10.0.0.5]"],
    ["db1", "db@plant", "fd00::5", "[IPv6:fd00::5]"],
  ])("from the host %s as %s at %s has the greeting %s", (host, from, address, name) => {
    expect(heloName(host, from, address)).toBe(name);
  });

  it("of one rule is delivered although a filter refuses that of another", async () => {
    const { address } = await startMailServer({
      authOptional: true,
      onData(stream, _, done) {
        const refusal = Object.assign(new Error("spam"), { responseCode: 554 });
        text(stream).then((message) => done(message.includes("casino") ? refusal : null), done);
      },
    });
    const send = relay(address);
    const outcomes = await Promise.allSettled([send([alertOf("root.a.casino", "other")]), send()]);
    expect(outcomes.map(({ status }) => status)).toEqual(["rejected", "fulfilled"]);
  });

  it("lists or counts 1,000 instances in one message, through a relay without a login", async () => {
    const { address, mails } = await startMailServer({ authOptional: true });
    const send = senderTo({ email: "ops@plant.test", from: "db@plant.test", smtp: address, tls: "none" });
    await send(Array.from({ length: 1000 }, (_, i) => alertOf(`root.a.d${i}`)));
    expect(mails).toMatchObject([{ headers: expect.stringContaining("Subject: hot: 1000 firing (plant)") }]);
    expect(mails[0]?.body).toContain(`and ${1000 - (mails[0]?.body.match(/^FIRING/gm)?.length ?? 0)} more`);
  });

  it.each([
    [{ disabledCommands: ["STARTTLS"], allowInsecureAuth: true }, "STARTTLS failed"],
    [{}, "NODE_EXTRA_CA_CERTS"],
  ])("gives no password to an untrusted server with %j", async (options, reason) => {
    const { address, logins } = await startMailServer(options);
    await expect(mailTo(address)()).rejects.toThrow(reason);
    expect(logins).toEqual([]);
  });

  it("reports a wrong password and refused recipients without quoting them", async () => {
    const { address, authorityFile } = await startMailServer();
    trust(authorityFile);
    await expect(mailTo(address, { password: "SECRET" })()).rejects.toThrow(/user or password \(SMTP 535 5.7.8\)$/);
    await expect(mailTo(address, { email: "gone@plant.test" })()).rejects.toThrow(/all recipients \(SMTP 550\)$/);
    expect(await mailTo(address, { email: ["ops@plant.test", "gone@Plant.test"] })()).toMatchObject([
      { status: 250 },
      { error: `${address} refused recipient 2 of 2 (SMTP 550)` },
    ]);
  });

  it("closes its connection to a silent server when it is canceled", async () => {
    const server = createServer().listen(0, "127.0.0.1");
    onTestFinished(() => void server.close());
    await once(server, "listening");
    const stop = new AbortController();
    const sent = mailTo(`127.0.0.1:${(server.address() as AddressInfo).port}`)(HOT, stop.signal);
    const [socket] = (await once(server, "connection")) as [Socket];
    stop.abort(new Error("canceled"));
    await Promise.all([expect(sent).rejects.toThrow("canceled"), once(socket.resume(), "close")]);
  });
});

describe("a recipient that is refused temporarily", () => {
  async function start() {
    const statuses = new Map([
      ["busy@plant.test", 450],
      ["gone@plant.test", 550],
    ]);
    const { address, mails } = await startMailServer({
      authOptional: true,
      onRcptTo(recipient, _, done) {
        const responseCode = statuses.get(recipient.address);
        done(responseCode === undefined ? null : Object.assign(new Error("refused"), { responseCode }));
      },
    });
    // Timers of a minute or more fire only when the test skips time.
    const timers: (() => void)[] = [];
    let skippedMs = 0;
    const clock: Clock = {
      ...holdingClock,
      monotonicMs: () => holdingClock.monotonicMs() + skippedMs,
      setTimer(delayMs, callback) {
        if (delayMs < 60_000) return holdingClock.setTimer(delayMs, callback);
        timers.push(callback);
        return { cancel: () => undefined };
      },
    };
    const outcomes: unknown[] = [];
    const retryAfter = async (ms: number) => {
      expect(timers).toHaveLength(1);
      const before = outcomes.length;
      skippedMs += ms;
      timers.pop()?.();
      await eventually("the retry ends", () => outcomes.length > before);
    };
    const entry = { email: ["ops@plant.test", ...statuses.keys()], from: "db@plant.test", smtp: address, tls: "none" };
    const send = senderTo(entry, { clock, retriesRecipients: true, onDelivery: (_, one) => void outcomes.push(one) });
    return { send, statuses, mails, timers, retryAfter };
  }

  it("gets the missed messages in order, without duplicates for the others", async () => {
    const { send, statuses, mails, timers, retryAfter } = await start();
    await send();
    await retryAfter(120_000);
    statuses.clear();
    await send(HOT.map((alert) => ({ ...alert, endsAtMs: 1000 })));
    await retryAfter(120_000);
    expect(mails.slice(2)).toMatchObject([
      { to: ["busy@plant.test"], body: expect.stringMatching(/^FIRING hot.*RESOLVED hot/s) },
    ]);
    expect(timers).toEqual([]);
  });

  it("is told how many messages did not fit", async () => {
    const { send, statuses, mails, retryAfter } = await start();
    const many = Array.from({ length: 1000 }, (_, i) => alertOf(`root.a.d${i}`));
    await send(many);
    await send(many);
    statuses.clear();
    await retryAfter(120_000);
    expect(mails[2]?.body).toMatch(/^1 earlier message omitted/);
  });

  it("is not retried for more than an hour", async () => {
    const { send, timers, retryAfter } = await start();
    await send();
    await retryAfter(3_600_000);
    expect(timers).toEqual([]);
  });
});
