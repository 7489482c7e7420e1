import assert from "node:assert/strict";
import { test } from "node:test";
import { type Config, makeConfig, parseFlags } from "../config/index.ts";
import { withLine } from "./own-urls.ts";

const configOf = (...flags: string[]): Config => makeConfig(parseFlags(flags, {}, () => {}));

function urlsOf(line: string, ...flags: string[]): string {
  const own = withLine(configOf("--members-file=m", ...flags), line);
  const { listenPeerUrls, advertisePeerUrls, listenClientUrls, advertiseClientUrls } = own;
  return [listenPeerUrls, advertisePeerUrls, listenClientUrls, advertiseClientUrls].join(" ");
}

test("a member takes its URLs from its line, unless flags name them", () => {
  assert.equal(
    urlsOf("https://m1:2380"),
    "https://0.0.0.0:2380 https://m1:2380 https://0.0.0.0:2379 https://m1:2379",
  );
  assert.equal(
    urlsOf("http://[::1]:7001", "--listen-client-urls=https://127.0.0.1:4001"),
    "http://[::1]:7001 http://[::1]:7001 https://127.0.0.1:4001 https://[::1]:4001",
  );
});

test("a line without TLS cannot turn --certs off", () => {
  assert.throws(() => urlsOf("http://m1:2380", "--certs=c"), /needs an https URL/);
});

test("without a members file, a variable of somebody's backup script stops nothing", () => {
  const flags = parseFlags([], { ETCD_BACKUP_DESTINATION: "/backups" }, () => {});
  assert.equal(makeConfig(flags).membersFile, undefined);
});
