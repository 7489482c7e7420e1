/**
 * Command lines as scripts have them: the standard output and the status count. The suite `cli`
 * holds the corners of etcd's commands to etcd's results, so this part has only their usual forms.
 */
import { Fixture } from "./fixture.ts";
import { onEachBuild, type Part } from "./part.ts";
import { type ByRelease, inputsFor } from "./releases.ts";

const FILES = {
  txn: 'value("k/a") = "2"\n\nput k/c 3\nget k/a\n\ndel k/a\n\n',
  "shop.yaml":
    "db: {port: 5432, host: db.test}\nversion: 1.10\nhosts: [a, 007]\nempty:\nword: no\n",
  "shop.json": '{"db": {"port": 6432}, "id": 12345678901234567890, "motto": "grüß \\"dich\\""}',
  "app.env": "export PORT=80 # web\nPASSWORD='pa$$ word'\nTEXT=\"a\\nb\"\nTF_VAR_region=eu\n",
  "shop.properties": "# shop\ndb.port = 5432\nmotto: gr\\u00fc\\\n  n\n",
  "shop.toml": 'hosts = ["a", "b"]\n[db]\nport = 5432\n',
  "shop.ini": "; shop\n[db]\nport = 5432\n",
  "profiles.yaml": "port: 1\n---\nspring.config.activate.on-profile: prod\nport: 2\n",
  "profiles.properties": "%prod,staging.port=6543\n",
  "consul.json": '[{"key": "shop/port", "flags": 0, "value": "ODA="}]',
  "access.yaml": "roles: {shop: {readWrite: [shop/], read: [{key: motd}]}}\n",
  "policy.yaml":
    "prefix: team/\nmaxKeys: 1\nmaxBytes: 1MiB\nschema: {additionalProperties: {type: integer}}\n",
};

const inForms = (line: string, ...forms: readonly string[]): string[] => [
  line,
  ...forms.map((form) => `${line} -w ${form}`),
];
const statusOf = (line: string): string => `${line} > /dev/null || echo status $?`;

/** `service run` starts its program without waiting for the cluster. */
const UNTIL_REGISTERED =
  "until quordctl service show api -w json | grep zone > /dev/null; do sleep 0.2; done";

const OTHER_CLUSTER =
  "quord --name other --listen-client-urls http://127.0.0.2:2379 --advertise-client-urls http://127.0.0.2:2379 --listen-peer-urls http://127.0.0.2:2380 --initial-cluster-token other 2> other.log";
const UNTIL_OTHER_SERVES = "until curl -fso /dev/null 127.0.0.2:2379/health; do sleep 0.2; done";

const LINES: ByRelease<string> = {
  a6b5825: [
    "quordctl put k/a 1",
    ...inForms("quordctl put k/a 2 --prev-kv", "json"),
    "printf 'two\\nlines\\377' | quordctl put k/b",
    ...inForms("quordctl get k/ --prefix", "json", "fields", "protobuf"),
    "quordctl get k/a --rev 2 --print-value-only --consistency s",
    "quordctl get k/a k/z --keys-only --order DESCEND --limit 1 --hex",
    "ETCDCTL_ENDPOINTS=http://localhost:2379 ETCDCTL_WRITE_OUT=json quordctl get k/a",
    "quordctl txn < txn",
    "quordctl del k/c --prev-kv",
    "{ head -2; kill $!; } < <(exec quordctl watch k/c --rev 7)",
    "quordctl lease grant 600 | cut -d ' ' -f 2 > lease",
    "quordctl put leased 1 --lease $(< lease)",
    "quordctl lease keep-alive --once $(< lease) | cut -d ' ' -f 3-",
    "quordctl lease revoke $(< lease) | cut -d ' ' -f 3-",
    "quordctl compaction 3 --physical",
    ...inForms("quordctl member list", "json", "table"),
    "quordctl endpoint status -w json",
    "quordctl endpoint health -w json",
    "quordctl alarm list",
    "quordctl snapshot save saved.db",
    "quordutl snapshot status saved.db -w json",
    "quordutl snapshot restore saved.db --data-dir restored && quordutl defrag --data-dir restored",
    statusOf("quordctl get k/a --rev 2"),
    statusOf("quordctl get"),
    statusOf("quordctl get k/a --no-such-flag"),
    statusOf(
      "ETCDCTL_COMMAND_TIMEOUT=100ms ETCDCTL_DIAL_TIMEOUT=100ms quordctl get k/a --endpoints 127.0.0.1:1",
    ),
  ],
  "349ef9c": [
    "quordctl lock job echo locked",
    "quordctl role add app && quordctl role grant-permission app readwrite k/ --prefix",
    "quordctl user add web:secret && quordctl user grant-role web app",
    "quordctl user get web --detail",
    "quordctl auth status",
    ...inForms("quordctl diff 3..6 k/ --prefix", "json"),
  ],
  "41e0e260": [
    "quordctl import shop.yaml --prefix shop",
    ...["json", "yaml", "env"].map((format) => `quordctl export shop/ --format ${format}`),
    ...inForms("quordctl import shop.json --prefix shop/ --prune --dry-run", "json"),
    "quordctl import - --prefix shop/ --prune < shop.json",
    "quordctl import app.env --prefix app/",
    "quordctl export app/ --format env",
    "quordctl run --env shop/,app/ -- printenv DB_PORT ID MOTTO PASSWORD TEXT TF_VAR_REGION",
    "quordctl run --env app/ --allow PORT -- sh -c 'echo $PORT ${PASSWORD-unset}'",
    statusOf("quordctl run --env app/ -- sh -c 'exit 7'"),
    statusOf("echo '{' | quordctl import - --prefix shop/"),
    "quordctl history shop/db/port -w json",
    "quordctl history shop/ --prefix --keys-only --since 1h --limit 1 -w json",
    statusOf("quordctl history k/a --since 1000000"),
    "quordctl get shop/db/port --at 12",
    ...inForms("quordctl rollback shop/ --prefix --to 12 --dry-run", "json"),
    "quordctl rollback shop/ --prefix --to 12 --yes -w json",
    "quordctl service drain api 127.0.0.8:80 --force --reason 'new disk'",
    ...["list", "list -w json", "show api -w json"].map(
      (command) =>
        `quordctl service run api :80 --tag v2 --meta zone=b -- sh -c '${UNTIL_REGISTERED}; quordctl service ${command}'`,
    ),
    "quordctl service drain api 127.0.0.8:80 --undo",
    "quord backup --to backups --once | sed s,$PWD,.,",
    "quordutl backup get backups shop/ --prefix",
    statusOf("quord backup --to s3:bucket --once"),
    "mkdir shims && quord shims shims > /dev/null && shims/etcdctl get k/a",
  ],
  "645cba7c": [
    "quordctl export app/ --format env --keep-case",
    "quordctl policy set team policy.yaml",
    "quordctl policy get team",
    statusOf("quordctl put team/a word"),
    ...inForms("quordctl policy list", "json"),
    ...inForms("quordctl usage shop/", "json"),
    "quordctl policy delete team",
    "quordctl del shop/db/port && quordctl rollback shop/ --prefix --to latest --from-backup backups --yes > /dev/null && quordctl get shop/db/port",
    "quordutl certs m1=localhost --client app --out certs > /dev/null && stat -c '%n %a' certs/*",
  ],
  "7d46c9a0": [
    "quordctl tree shop/",
    ...inForms("quordctl diff shop/ app/", "json"),
    "quordctl put copy/expiring 1 --ttl 600",
    ...inForms("quordctl apply access.yaml --prune --dry-run", "json"),
    "quordctl apply access.yaml && quordctl role get shop",
    "quordctl make-mirror 127.0.0.1:2379 --prefix shop/ --dest-prefix copy/ --once --prune --skip-leased && quordctl get copy/ --prefix",
    "quordctl snapshot save - > piped.db && quordutl snapshot status piped.db -w json",
    "QUORD_FLAGS_OVERRIDE=1 ETCDCTL_WRITE_OUT=json quordctl get k/a -w simple",
    "quordctl put app/ '' && quordctl export app/ --format json",
    statusOf("quordutl verify default.etcd"),
    "quordutl takeover restored --force --dry-run -w json",
  ],
  "7d836e23": [
    "echo '{a: ~, b: Null, c: \"~\"}' | quordctl import - --prefix nulls/ --format yaml && quordctl get nulls/ --prefix",
    "quordctl put shop/db/port 1 && quordctl rollback shop/ --prefix --to 12 --in-parts --yes > /dev/null && quordctl export shop/ --format json",
    `${OTHER_CLUSTER} & trap 'kill %1' EXIT; ${UNTIL_OTHER_SERVES}; ${statusOf("quordctl doctor --endpoints 127.0.0.1:2379,127.0.0.2:2379")}`,
  ],
  d201de1a: [
    ...["properties", "toml", "ini"].map(
      (format) =>
        `quordctl import shop.${format} --prefix ${format}/ && quordctl get ${format}/ --prefix`,
    ),
    "quordctl import consul.json --strip-prefix shop/ --prefix consul/ && quordctl get consul/ --prefix",
    "quordctl get shop/ --prefix -w json > dump.json && quordctl import dump.json --strip-prefix shop/ --prefix dumped/ && quordctl get dumped/ --prefix",
  ],
  "677c4165": [
    "quordctl export toml/ --format properties",
    ...["spring", "quarkus"].map(
      (name) => `quordctl run --env toml/ --for ${name} -- env | grep 5432`,
    ),
    "quordctl import profiles.yaml --profile prod --prefix prod/ && quordctl get prod/ --prefix",
    "quordctl import shop.toml --in-parts --prefix parts/ && quordctl get parts/ --prefix",
  ],
  "45c30fc5": [
    "quordctl put expiring 1 --ttl 600 > /dev/null && quordctl get expiring --prefix --keys-only -w json | grep -c lease",
  ],
  e2c763be: [
    "echo '{prefix: files/, parse: true, schema: {required: [db]}}' | quordctl policy set files -",
    "quordctl policy get files",
    ...["yaml", "json", "toml"].map((format) => `quordctl put files/a.${format} < shop.${format}`),
    statusOf("quordctl put files/b.json '{'"),
    statusOf("quordctl put files/b.yaml 'port: 1'"),
    "quordctl put files/b.txt '{'",
    "quordctl import profiles.properties --prefix profiles/ > /dev/null && QUARKUS_PROFILE=staging quordctl run --env profiles/ --for quarkus -- env | grep 6543 | sort",
  ],
  "2b706dd4": [
    "echo 'templates: [{key: files/a.json, target: first.json, reload: [touch, reloaded]}]' > first.yaml",
    "quord agent --config first.yaml --once --no-reload 2> /dev/null && cat first.json && test ! -e reloaded",
  ],
};

/** Sizes of files, durations, ids of leases, and what depends on them or on the start's timing. */
const VARYING = /\.(dbSize\w*|file \.\w*bytes|totalSize|hash|took|raft\w*Index|lease|ttl)$/;

export const COMMANDS: Part = {
  name: "commands",
  since: "a6b5825",
  accepted: [
    {
      until: "41e0e260",
      name: /--since 1000000/,
      after: /^status 1\n$/,
      reason: "A revision that does not exist yet was answered as if it existed.",
    },
    {
      until: "41e0e260",
      name: /--to s3:bucket/,
      after: /^status 1\n$/,
      reason: "The backup went into a local folder of that name, which ./s3:bucket still reaches.",
    },
  ],
  run: onEachBuild(async (build) => {
    await using fixture = new Fixture(build);
    fixture.write(FILES);
    await fixture.serve();
    await fixture.show(...inputsFor(build, LINES));
    return fixture.results.masked(VARYING);
  }),
};
