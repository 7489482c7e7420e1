/** The heading and the description of each part, in the order of docs/reference/benchmarks.md. */
export const SECTIONS = {
  one: {
    title: "Small values on one member",
    text: `etcd's \`benchmark\` puts values of 256 bytes to 100,000 keys, and gets one key. Each
load runs for a second or two after a warm-up, so the faster program has stored more revisions
when its peak memory is read.`,
  },
  three: {
    title: "Small values on three members",
    text: `The same loads are spread over all members.`,
  },
  consul: {
    title: "Puts and gets beside Consul",
    text: `Each cluster has three members, and commits a put when a quorum has synced it to
disk. Clients put values of 256 bytes to 10,000 keys, and get one key. Each client has its own
connection to the leader, and each load runs for 3 s after a warm-up.

- quord is called over gRPC, and Consul over HTTP/1.1, without a client agent in between.
- Consul's gets use \`?consistent&raw\`. Its default reads are cheaper, but not linearizable.
- quord keeps every revision in a database file. Consul keeps only the current values, in memory.
- This Consul, conda-forge's newest, is years old. Later versions may be faster.`,
  },
  dns: {
    title: "DNS beside Consul",
    text: `dnsperf keeps 20 UDP queries in flight, for 1,000 services of ten instances. quord runs
as one agent and one member, and the CPU time is that of both. Consul runs as one server in
development mode, with \`use_cache\`. So both answer from a copy in memory that may be stale.`,
  },
  production: {
    title: "A large Kubernetes cluster",
    text: `Three members with mutual TLS hold 2,000 nodes and 40,000 pods of 4 KiB. etcd's Go
client acts as three API servers with their watches. It sends about 290 writes and 40 gets per
second, and once a minute it compacts and lists all pods. The warm-up lasts a minute.

Latency counts from when a request on one object was due. Disk writes are the
whole machine's. Reads are what system calls return from files and sockets, which leaves out etcd's
mapped database.`,
  },
  "event-loop": {
    title: "The event loop with 5,000 nodes",
    text: `The same traffic runs for 5,000 nodes and 100,000 pods, which is about 820 requests per
second. An event loop can use [at most one core](#one-thread). The members and the client compete
for two cores here, which raises latencies and makes batches larger. With cores of its own, a
member would wake more often, and use more. Only 100 pods change in a second.`,
  },
  everyday: {
    title: "Everyday load",
    text: `The same traffic runs for 1,000 pods, which is eight requests per second. Both programs
run at the same time. V8 is still compiling the new members' code.`,
  },
  warm: {
    title: "Warm members",
    text: `Both clusters carry this traffic at once, without TLS, for two minutes after ten minutes'
worth of requests. Each member has its own ext4 in memory.
[Disk work](../design/004-everyday-load.md) is per write and member.`,
  },
  disks: {
    title: "Cheap disks",
    text: `On slowed disks, such members get 40 requests per second for a minute, with a compaction.
Both stores are defragmented first. Throughput is that of 64 clients that never pause. For
quord, the shared cores limit it too. The p99 at 100 IOPS can double between runs.`,
  },
  lone: {
    title: "One client",
    text: `Three warm members on disks in memory get one linearizable request at a time, for one key
of 256 bytes. A run gives the medians of 15 alternating rounds.`,
  },
  "little-cpu": {
    title: "Little CPU",
    text: `Three new members carry the traffic of 2,000 pods and a lease of 5 s, and a client
lists all pods with pauses of 2 s. The members share one core, either with busy processes or each
under a container's CPU limit. Both programs run at the same time, on different cores. List
times are each minute's median, and the p99 latency is the second minute's.`,
  },
  objects: {
    title: "Kubernetes objects",
    text: `One member has 20,000 objects of 4 KiB in 200 namespaces. etcd's Go client makes up to
64 requests at a time, without a warm-up. The update changes 30 % of the objects.`,
  },
  burst: {
    title: "After a burst",
    text: `One member has 100,000 objects of 4 KiB, which are listed as when API servers start.`,
  },
  large: {
    title: "Large values on three members with TLS",
    text: `A new cluster gets 100 objects of 1 MB. Clients use mutual TLS with RSA, and peers use none.`,
  },
  "large-puts": {
    title: "Sustained large puts",
    text: `Three members use mutual TLS with clients and with each other. After a warm-up, etcd's
load generator sends 4,000 puts of 32 KiB and 200 of 1 MB. The CPU time is that of all members.`,
  },
  watchers: {
    title: "Many watchers",
    text: `10,000 watchers on 100 connections follow one range through 200 puts.`,
  },
  followers: {
    title: "Machines that follow a file",
    text: `1,000 clients follow one key of 4 KiB with the agent's code, on three voters. Each has
one connection with mutual TLS and ECDSA, and all use the same server. Authentication is off. A time
lasts until the last client has the new value. The clients share one process, so it includes their
work, which real machines would do in parallel. The CPU times are the servers', and include
their heartbeats meanwhile.

After a \`kill -9\` of their server, all clients connect to a second one of its kind, as behind a load
balancer. They are back when they have a change that was put after the kill. The leader is never
killed. Each program runs with its own proxy, and etcd has no replicas.`,
  },
  reporters: {
    title: "Machines that report",
    text: `1,000 such clients are spread over the voters, and [report](rollouts.md) what they have.
\`quordctl rollout --min 1000 --wait 120s\` starts after the last put, and a time lasts from the
first put until that command ends. Between changes, each client only renews its lease.`,
  },
  startup: {
    title: "Startup",
    text: `These programs run from a checkout, through a shell script. A release starts sooner. An
installation by npm starts later, because it has no V8 startup snapshot. A new etcd spends most of
its start waiting for a random election timeout, so its time varies widely. It rejoins a running
cluster sooner than quord does, as \`npm run suite -- joining\` shows.`,
  },
  reboot: {
    title: "A start after a reboot",
    text: `Each program stores 20,700 objects of 2 to 6 KB, and twelve times updates a fifth of them
and compacts. It then [starts](../internals/cold-start.md) on a disk of 300 IOPS, where adjacent
requests count as one up to 256 KiB. The programs themselves are cached.`,
  },
  "reboot-2gib": {
    title: "A store of 2 GiB after a reboot",
    text: `The disk is the same. Both programs start on copies of one directory, in which quord has
updated and compacted four times. etcd's own file would be somewhat smaller.
The figures are for a virtual machine that drops cached pages within seconds. That can
[undo quord's prefetching](../internals/cold-start.md), so its time varies widely.`,
  },
  "cold-one": {
    title: "One member just after its start",
    text: `The member gets 1,000 objects of 256 bytes while V8 still compiles its code.`,
  },
  "cold-three": {
    title: "Three members just after their start",
    text: `The cluster gets 10,000 objects of 256 bytes while all members compile their code.`,
  },
  empty: {
    title: "An empty member",
    text: `Memory is read 35 s after the start, when it has settled.`,
  },
  idle: {
    title: "Idle members",
    text: `Three members without TLS are observed for 32 s, a minute after their start. quord uses
more CPU time in that first minute, and on a leader with TLS and a members file, which
\`npm run bench -- idle\` measures.`,
  },
  million: {
    title: "A million keys",
    text: `Values of 256 bytes are put in random order, a tenth of them twice. A client sends 200
puts per second during the long requests. To defragment, etcd rewrites its whole file, and quord
[repacks it in place](divergence.md#defragmentation) while it serves. Memory at rest is
read 3 s after the last put, so it includes garbage that either program may free later.`,
  },
  "slow-reads": {
    title: "Slow reads",
    text: `32 readers get values of 4 KiB from a store that is eight times the member's cache,
while another client puts. etcd is left out, because the delay is added to system calls, and etcd
reads a mapped file.`,
  },
  backup: {
    title: "Backup and restore",
    text: `One member has 50,000 objects of 4 KiB, and gets 100 puts per second during the backup.
\`quord backup --once\` copies and compresses the store, while \`etcdctl snapshot save\` only copies
it. Both write to the member's disk. CPU time and memory leave out these tools.`,
  },
  "20gb": {
    title: "A store of 20 GB",
    text: `The store has five million objects of 4 KiB, and gets 100 puts per second while it
serves. A second member shares the disk from its catch-up until after the compaction. CPU time and
memory are the first member's. etcd is left out, because it advises no more than 8 GB.`,
  },
} as const;

export type PartName = keyof typeof SECTIONS;
