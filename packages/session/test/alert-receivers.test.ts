import { describe, expect, it } from "vitest";
import { type HttpReceiver, parseReceivers, withReceiver } from "../src/alerts/receivers/parse.ts";
import { alertmanagerBody, webhookBody } from "../src/alerts/receivers/payloads.ts";
import type { AlertMessage } from "../src/receivers.ts";

describe("the file of receivers", () => {
  const urlsOf = (text: string) => (parseReceivers(text).get("ops") as HttpReceiver).urls.map(String);

  it("may have comments and trailing commas, which are kept inside strings", () => {
    const text = '// "old\r\n{ /* a */ "ops": {"webhook": " http://a.test/x,]/*y*/#z ",}, # b\r\n}';
    expect(urlsOf(text)).toEqual(["http://a.test/x,]/*y*/#z"]);
    expect(parseReceivers("\n").size).toBe(0);
  });

  it.each(["", "/", "/api/v2/alerts", "/api/v1/alerts/"])("accepts an Alertmanager URL that ends in '%s'", (end) => {
    expect(urlsOf(`{"ops": {"alertmanager": "http://a.test/am${end}"}}`)).toEqual(["http://a.test/am/api/v2/alerts"]);
  });

  it("completes the address of a Telegram bot, and chooses TLS by the port of a mail server", () => {
    expect(urlsOf('{"ops": {"telegram": "1:a", "chat": 2}}')).toEqual(["https://api.telegram.org/bot1:a/sendMessage"]);
    const mail = (smtp: string) =>
      parseReceivers(JSON.stringify({ ops: { email: "a@b", from: "c@d", smtp } })).get("ops");
    expect(mail("a.test")).toMatchObject({ server: { port: 587, tls: "starttls" } });
    expect(mail("[::1]:465")).toMatchObject({ server: { host: "::1", tls: "implicit" } });
  });

  it.each([
    "# note {",
    "{} # note {",
    '# note {\r\n{"b": {"webhook": "http://b.test", "headers": {"ops": "}"}},}',
    '# note {\r\n{\r\n"ops": {"headers": {}, "webhook": "http://b.test"}, "b": {"teams": "http://b.test"}}',
  ])("keeps the rest of %j when a receiver is added or replaced", (before) => {
    const after = withReceiver(before, "ops", { teams: "http://a.test" });
    expect(urlsOf(after)).toEqual(["http://a.test/"]);
    expect(parseReceivers(after).get("b")).toEqual(parseReceivers(before).get("b"));
    expect(after).toContain("# note {");
  });

  it.each([
    ['{"ops": {"telegram": "SECRET", "chat": 1}}', "a bot's token"],
    ['{"ops": {"telegram": "1:SECRET"}}', 'needs "chat"'],
    ['{"ops": {"ntfy": "http://u:SECRET@a.test"}}', "ends in its topic"],
    ['{"ops": {"teams": "http://a.test", "proxy": "http://u:1/SECRET@b.test"}}', "percent-encode"],
    ['{"ops": {"email": "a@b\\nBcc: SECRET@c", "smtp": "a.test"}}', "1 to 100 addresses"],
    ['{"ops": {"email": "a@b", "smtp": "smtp://u:SECRET@a.test"}}', "HOST:PORT"],
    ['{"ops": {"email": "a@b", "smtp": "a.test", "user": "u", "password": "SECRET", "tls": "none"}}', "unencrypted"],
    ['{"ops": {"email": "a@b", "smtp": "a.test", "helo": "a\\r\\nSECRET"}}', '"helo" of receiver ops'],
    ['{"ops": {"webhook": SECRET}}', "invalid JSON"],
    ['{"ops":\n{“webhook”: "SECRET"}}', "line 2 column 2"],
    ['{"ops": "http://a.test/SECRET"}', "ops must be an object"],
    ['{"ops": {"url": "SECRET"}}', 'unknown key "url"'],
    ['{"ops": {"http://a.test/SECRET": 1}}', "an unknown key"],
    ['{"ops": {"webhook": "a.test:80/SECRET"}}', "invalid URL"],
    ['{"ops": {"webhook": "http://u:SECRET%@a.test"}}', "percent-encoded"],
    ['{"ops": {"webhook": "SECRET", "alertmanager": []}}', "either"],
    ['{"ops": {"alertmanager": []}}', "1 to 10 URLs"],
    ['{"ops": {"webhook": "http://a.test", "headers": {"A": "SECRET\\nB: c"}}}', "header A"],
    ['{"ops": {"webhook": "http://a.test"},\n"ops": {"webhook": "http://b.test"}}', "line 2 repeats"],
  ])("refuses %j without quoting a secret", (text, reason) => {
    expect(() => parseReceivers(text)).toThrow(reason);
    expect(() => parseReceivers(text)).not.toThrow("SECRET");
  });
});

describe("messages", () => {
  const HOT: AlertMessage = {
    name: "hot",
    instance: { device: "root.a.oven" },
    labels: { severity: "page" },
    annotations: { "max_value(t)": "93" },
    startsAtMs: 1000,
  };
  const webhook = (...alerts: AlertMessage[]) =>
    JSON.parse(webhookBody("c", alerts, "ops")) as { text: string; alerts: { labels: object; fingerprint: string }[] };

  it("keep their identity when values change or the alert resolves", () => {
    const body = webhook(HOT, { ...HOT, annotations: {}, endsAtMs: 2000 });
    expect(body).toMatchObject({
      status: "firing",
      text: "FIRING `hot` `device = root.a.oven` `max_value(t) = 93`\nRESOLVED `hot` `device = root.a.oven`",
      commonLabels: { alertname: "hot", cluster: "c", device: "root.a.oven", severity: "page" },
      alerts: [
        { status: "firing", annotations: { max_value_t: "93" } },
        { status: "resolved", endsAt: "1970-01-01T00:00:02.000Z", fingerprint: body.alerts[0]?.fingerprint },
      ],
    });
    expect(JSON.parse(alertmanagerBody("c", [HOT], 5000))).toMatchObject([{ endsAt: "1970-01-01T00:15:05.000Z" }]);
  });

  it("give every tag a valid label name of its own", () => {
    const keys = [
      "a-b",
      "a_b",
      "U__a_2d_b",
      "1",
      "车间",
      "产线",
      "cluster",
      "exported_cluster",
      "severity",
      "__proto__",
    ];
    const instance = Object.fromEntries(keys.map((key) => [key, key]));
    const labels = webhook({ ...HOT, instance }).alerts[0]?.labels ?? {};
    expect(labels).toMatchObject({ cluster: "c", severity: "page", a_b: "a_b", exported_severity: "severity" });
    expect(Object.keys(labels).filter((name) => /^[a-z_]\w*$/i.test(name))).toHaveLength(keys.length + 3);
  });

  it("show markup and mentions as text", () => {
    const { text } = webhook({ ...HOT, instance: { host: "`<!channel> @all\n# *b* [x](http://a.test)" } });
    expect(text.replaceAll(/`[^`\n]*`/g, "").trim()).toBe("FIRING");
    expect(text).not.toMatch(/[<>]|@all|:\/\//);
  });

  it("have the author's links in their text", () => {
    const linked = { ...HOT, labels: { runbook: "<!channel> see https://wiki.test/a?b=1&c=2" } };
    expect(webhook(linked, linked).text).toMatch(/^(FIRING .*\n){2}https:\/\/wiki.test\/a\?b=1&c=2$/);
  });

  it("shorten the text of many alerts, but not their list", () => {
    const { text, alerts } = webhook(...Array.from({ length: 100 }, () => HOT));
    expect(text).toMatch(/^.{3000,4000}\nand 38 more, 38 of them firing$/s);
    expect(alerts).toHaveLength(100);
  });
});
