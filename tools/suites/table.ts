/** The long checks and the benchmarks. Each file's first comment names its arguments. */

export interface Suite {
  readonly name: string;
  /** From the root of the checkout. */
  readonly file: string;
  readonly what: string;
  /** Programs and rights beyond a checkout. "etcd" is what `npm run interop` builds. */
  readonly needs: string;
  /** The duration of a run without arguments, on two cores. */
  readonly minutes: number;
}

type Row = readonly [name: string, file: string, minutes: number, needs: string, what: string];

/** Suites by the question that they answer. */
export type Groups = Readonly<Record<string, readonly Suite[]>>;

function table(folder: string, rows: readonly Row[]): Suite[] {
  return rows.map(([name, file, minutes, needs, what]) => {
    return { name, file: `${folder}/${file}`, minutes, needs, what };
  });
}

export function findSuite(groups: Groups, name: string): Suite | undefined {
  return Object.values(groups)
    .flat()
    .find((suite) => suite.name === name);
}

export const SUITES: Groups = {
  "Does quord do what etcd does?": table("test/compatibility", [
    ["oracle", "oracle/main.ts", 20, "etcd", "answers to the same random requests"],
    ["cli", "cli/main.ts", 15, "etcd", "command lines of quordctl and quordutl"],
    ["endpoints", "endpoints/main.ts", 2, "etcd", "requests over HTTP/1 and WebSocket"],
    ["flags", "flags/main.ts", 2, "etcd", "flags, variables and configuration files"],
    ["addresses", "addresses/main.ts", 1, "etcd, root", "names, families, zones, proxies"],
    ["h2spec", "h2spec/main.ts", 1, "etcd", "HTTP/2 on the client port"],
    ["tls", "tls/main.ts", 2, "etcd, openssl, curl", "certificates and ciphers"],
    ["chains", "tls/chains.ts", 1, "etcd", "verdicts on chains, beside Go's"],
    ["traces", "traces/main.ts", 1, "etcd", "spans that a collector receives"],
    ["bounds", "bounds/main.ts", 10, "etcd, haproxy", "the largest bursts of an ordinary client"],
    ["stories", "story/main.ts", 1, "etcd", "the stories of raft, in etcd's library"],
    ["files", "files/main.ts", 5, "etcd, git", "both programs take turns on the same files"],
    ["space", "files/space.ts", 3, "etcd", "file sizes after the same random histories"],
    ["peers", "peer/endpoints.ts", 1, "etcd", "answers of the peer port"],
    ["serving", "mixed/serving.ts", 2, "etcd", "answers of members of a cluster"],
    ["joining", "mixed/joining.ts", 3, "etcd", "how soon a cluster serves"],
    ["mixed", "mixed/main.ts", 15, "etcd", "members of both programs in one cluster"],
    ["old", "files/old.ts", 3, "etcd, apt", "Debian's etcd 3.3 to 3.5"],
    ["move", "moving/main.ts", 6, "etcd, git, apt, micromamba", "a move under Kubernetes"],
    ["common", "etcd-suites/common.ts", 30, "etcd", "etcd's own suite `common`"],
    ["integration", "etcd-suites/integration/main.ts", 12, "etcd", "etcd's own integration tests"],
    ["e2e", "etcd-suites/e2e.ts", 60, "etcd", "etcd's own suite `e2e`"],
  ]),
  "Does the data of earlier releases open?": table("test/compatibility", [
    ["releases", "releases/main.ts", 25, "git, root, curl, openssl, strace", "data; an upgrade"],
  ]),
  "Is anything lost when things fail?": table("test/reliability", [
    ["sim", "sim/cluster/main.ts", 7, "", "simulated clusters, from a seed"],
    ["sim-member", "sim/member/main.ts", 6, "", "a simulated member on a failing disk"],
    ["sim-backup", "sim/backup/main.ts", 7, "", "a simulated backup in a failing store"],
    ["sim-members", "sim/members-file/main.ts", 2, "", "simulated clusters that follow a list"],
    ["sim-deploy", "deploys/main.ts", 15, "etcd", "deployments through faults at each step"],
    ["checkouts", "checkouts/main.ts", 12, "git, curl", "deployed folders against Git's checkouts"],
    ["robustness", "robustness/main.ts", 18, "etcd, curl", "etcd's own tests, with failpoints"],
    ["explore", "explore/main.ts", 5, "", "every order of a few faults in small clusters"],
    ["unreached", "unreached/main.ts", 7, "", "branches of the core that no simulation runs"],
    ["crash", "crash/main.ts", 10, "", "kill -9 under load"],
    ["power", "power/main.ts", 20, "root", "1,000 power cuts on ext4, xfs and btrfs"],
    ["faults", "faults/main.ts", 2, "strace", "system calls fail under load"],
    ["failover", "cluster/failover.ts", 25, "etcd, strace, root", "lost leaders and slow disks"],
    ["mixed-faults", "cluster/mixed-faults.ts", 5, "etcd, strace, root", "the same, in a mix"],
    ["kubernetes", "kubernetes/main.ts", 4, "as move, strace, root", "a hung disk and slow DNS"],
    ["stacked", "kubernetes/stacked.ts", 5, "as move, strace, root", "slow disks under kubeadm"],
    ["low-space", "kubernetes/low-space.ts", 3, "as move", "ten times the quota in updates"],
    ["control-plane", "control-plane/main.ts", 2, "etcd, micromamba", "controllers and 30 nodes"],
    ["cuts", "cluster/cuts.ts", 10, "etcd, root", "networks are cut and delayed"],
    ["links", "links/main.ts", 20, "etcd, root", "members and backups catch up over slow links"],
    ["corruption", "corruption/main.ts", 15, "etcd", "200 damages to the files of members"],
    ["members-file", "members-file/main.ts", 3, "", "real processes that follow a list"],
    ["ways-out", "ways-out/main.ts", 6, "etcd, strace", "doctor's advice for members that refuse"],
    ["replace", "cluster/replace.ts", 4, "etcd, openssl", "member replace, killed at each step"],
    ["restore", "restore/main.ts", 1, "etcd", "restores: opened by etcd, killed, out of space"],
    ["backup-store", "backup-store/main.ts", 1, "etcd, micromamba, root", "backups in real S3"],
    ["backup", "backup/main.ts", 5, "etcd", "100 restores from a backup through kills"],
    ["mirror", "mirror/main.ts", 3, "etcd", "make-mirror through 100 faults of both sides"],
    ["soak", "cluster/soak.ts", 30, "etcd", "load, with a kill every 20 seconds"],
  ]),
  "Do all tests pass, and do they notice bugs?": table("tools", [
    ["long-tests", "tests/long.ts", 5, "", "the tests that `npm test` leaves out"],
    ["cases", "suites/cases.ts", 18, "etcd, micromamba, root", "users' scripts in ../shared/cases"],
    ["mutants", "mutants/main.ts", 15, "", "random small bugs against the tests"],
  ]),
  "Can a stranger get in, or hold others up?": table("test/security", [
    ["apply", "users/apply.ts", 1, "etcd", "`quordctl apply` against etcd 3.5 to 3.7"],
    ["guide", "users/guide.ts", 1, "root", "the commands of the guide to security"],
    ["fuzz", "fuzz/main.ts", 2, "", "parsers, with inputs at their limits"],
    ["stalls", "floods/stalls.ts", 2, "", "what one costly request costs others"],
    ["floods", "floods/main.ts", 40, "etcd", "what a flood costs another client"],
    ["storms", "storms/main.ts", 5, "etcd", "1,000 handshakes or log-ins at once"],
    ["policies", "policies/main.ts", 5, "etcd, micromamba", "a bug stops one team only"],
  ]),
  "Do clients and proxies keep their promises?": table("test/clients", [
    ["runtimes", "runtimes/main.ts", 2, "root, openssl", "the libraries under Bun and Deno"],
    ["client", "sdk/main.ts", 30, "etcd", "quord/client with failing clusters"],
    ["history", "history/main.ts", 3, "etcd", "history against etcd, through agent and proxy"],
    ["recipes", "recipes/main.ts", 3, "", "locks and copies under injected faults"],
    ["directory", "discovery/directory/main.ts", 14, "etcd", "services, with Go's resolver"],
    ["default-route", "discovery/directory/default-route.ts", 1, "root", "the host of :8080"],
    ["dns", "discovery/dns/main.ts", 1, "root, dig, dnsmasq, haproxy", "the agent's DNS"],
    ["templates", "discovery/templates/main.ts", 1, "nginx, root", "examples/nginx; a full disk"],
    ["proxy", "proxy/main.ts", 3, "etcd", "kills and pauses behind a grpc-proxy"],
    ["http", "discovery/http/main.ts", 2, "etcd, curl, openssl", "/v1/, also with random requests"],
    ["generated", "discovery/http/generated.ts", 1, "pip", "a generated client calls /v1/"],
    ["pages", "discovery/http/pages.ts", 1, "chromium", "what web pages can do to a member"],
    [
      "names",
      "discovery/http/names.ts",
      1,
      "nginx, haproxy, Go",
      "programs under a Service's name",
    ],
    ["events", "discovery/http/kills.ts", 3, "etcd, chromium", "streams of /v1/ through 50 kills"],
    [
      "console",
      "console/main.ts",
      8,
      "etcd, chromium, nginx, openssl",
      "the console's views in Chromium",
    ],
    ["applications", "applications/main.ts", 12, "etcd, Debian, root", "Java, Go, Python, nginx"],
    ["rollout", "rollout/main.ts", 4, "mvn, curl", "a file reaches Spring Boot through faults"],
    [
      "stages",
      "stages/main.ts",
      21,
      "nginx, prometheus, micromamba, mvn, curl, root",
      "a bad file stops at one machine",
    ],
    ["agent", "discovery/agent/main.ts", 7, "etcd, dig, prometheus", "kills, reloads, an outage"],
  ]),
  "Does it work as it is shipped?": table("test/packaging", [
    ["install-check", "install.ts", 1, "", "installation from git and from a package"],
    ["newest-node", "newest-node.ts", 1, "", "the embedded Node.js against the registry"],
    ["managers", "package/managers.ts", 2, "curl, root", "npm, pnpm, Yarn and Bun"],
    ["readme", "package/root-readme.ts", 1, "curl, root", "the commands of the READMEs"],
    ["site", "site/main.ts", 4, "chromium", "the manual's site and its search"],
    ["tutorials", "tutorials/main.ts", 2, "etcd, micromamba, root", "the four tutorials, as typed"],
    ["examples", "package/main.ts", 2, "root", "examples, types, pnpm, two Node.js"],
    ["deploy", "deploy/main.ts", 1, "micromamba, Debian, root", "chart, compose file, alerts"],
    ["windows", "systems/main.ts", 4, "Debian, root", "the package under Wine, or --native"],
    ["release-check", "release/main.ts", 12, "Debian, root", "archive, package and image"],
    ["publish", "publish/main.ts", 10, "micromamba, Debian, root", "upload to registries, install"],
    ["machine", "machine/main.ts", 25, "micromamba, Debian, root", "systemd, Docker and a kubelet"],
    ["sites", "release/sites.ts", 2, "Debian, root", "a site 60 ms away takes over, and back"],
    ["kubelet", "deploy/kubelet/main.ts", 40, "micromamba, Debian, root", "the chart on a node"],
  ]),
};

export const BENCHMARKS: Groups = {
  "How fast is quord beside etcd?": table("bench", [
    ["figures", "figures/main.ts", 70, "root, openssl, micromamba, etcd", "published figures"],
    ["kubernetes-writes", "kubernetes-writes/main.ts", 7, "etcd, openssl", "transactions over TLS"],
    ["other-writes", "other-writes/main.ts", 15, "etcd", "leases, locks, JSON and /v1/"],
    ["control-plane", "control-plane/main.ts", 11, "root, etcd, micromamba", "under Kubernetes"],
    ["everyday", "everyday/main.ts", 16, "root, etcd", "light load, one client, cheap disks"],
    ["long-reads", "long-reads.ts", 3, "etcd", "watchers catch up, a streamed list, a restart"],
    ["followers", "followers/main.ts", 7, "etcd, openssl", "1,000 machines follow a file"],
    ["deploy", "deploy/main.ts", 3, "etcd, openssl", "a file of 1 MB goes to 1,000 machines"],
    ["storage", "storage.ts", 5, "etcd", "a file that shrinks, big values, restarts"],
    ["dns", "dns/main.ts", 4, "etcd, root, dnsperf, micromamba", "beside Consul and CoreDNS"],
    ["client", "client.ts", 3, "etcd", "CPU time of quord/client beside etcd3"],
  ]),
  "What does quord cost by itself?": table("bench", [
    ["start", "start.ts", 2, "a release, time", "how soon the commands answer"],
    ["size", "size/main.ts", 30, "etcd, 65 GB of disk", "a store of 20 GB"],
    ["starved", "starved.ts", 3, "root, etcd", "failed calls and latency with too little CPU"],
    ["small", "small.ts", 10, "", "writes and lists with 128 MiB of memory"],
    ["limits", "limits.ts", 3, "root", "100,000 leases; too little memory"],
    ["folders", "folders/main.ts", 5, "git, rsync", "one changed file among 10,000, beside rsync"],
    ["cpu", "cpu.ts", 4, "git", "puts, lists and a start, --against a commit"],
  ]),
};
