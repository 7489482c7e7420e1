/** One burst of calls, and the servers that get it. */
export interface Trial {
  readonly name: string;
  /** A load of `tools/interop/etcd/bursts`. */
  readonly load: string;
  /** Calls that begin at the same time. */
  readonly calls: number;
  /** 1 by default. */
  readonly connections?: number;
  /** Bytes of a value. */
  readonly size?: number;
  /** Where the client connects. The default is the only member, without TLS. */
  readonly via?: "tls" | "follower" | "proxy" | "haproxy";
  /** The line of the client, or of the follower, is slow, so all calls are under way together. */
  readonly isSlow?: true;
  readonly hasUsers?: true;
  /** Whether `--sample` runs it. */
  readonly isSample?: true;
}

const LARGE = { calls: 200, size: 1_000_000 };
const PUTS = { load: "puts", ...LARGE };
const JSON_PUTS = { load: "json", ...LARGE };
const GETS = { load: "gets", ...LARGE };
const MANY = 30_000;

export const TRIALS: readonly Trial[] = [
  { name: "large puts", ...PUTS },
  { name: "large puts, slow line", ...PUTS, calls: 120, isSlow: true, isSample: true },
  { name: "large puts, TLS and a user", ...PUTS, via: "tls", hasUsers: true },
  { name: "large puts, 10 connections", ...PUTS, connections: 10 },
  { name: "large puts, 200 connections", ...PUTS, connections: 200 },
  {
    name: "large puts, follower",
    ...PUTS,
    calls: 60,
    connections: 60,
    via: "follower",
    isSlow: true,
  },
  { name: "large puts, HAProxy", ...PUTS, via: "haproxy" },
  { name: "large puts, proxy", ...PUTS, via: "proxy" },
  {
    name: "large puts, proxy, 300 connections",
    ...PUTS,
    calls: 300,
    connections: 300,
    via: "proxy",
  },
  { name: "txns of 50 KB", load: "txns", calls: 4000, size: 50_000 },
  { name: "txns of 10 KB, follower", load: "txns", calls: 10_000, size: 10_000, via: "follower" },
  { name: "txns of 10 KB, proxy", load: "txns", calls: 10_000, size: 10_000, via: "proxy" },
  { name: "JSON, HTTP/1.1", ...JSON_PUTS, isSlow: true, isSample: true },
  { name: "JSON, HTTP/1.1, 2,000 connections", load: "json", calls: 2000, size: 100_000 },
  { name: "JSON, HTTP/2", ...JSON_PUTS, via: "tls" },
  { name: "JSON, HTTP/2, 200 connections", ...JSON_PUTS, connections: 200, via: "tls" },
  { name: "large gets, slow line", ...GETS, calls: 300, isSlow: true },
  { name: "large gets, slow line, proxy", ...GETS, calls: 300, via: "proxy", isSlow: true },
  { name: "small puts", load: "puts", calls: MANY },
  { name: "small puts, 1,000 connections", load: "puts", calls: MANY, connections: 1000 },
  { name: "small puts, follower", load: "puts", calls: MANY, via: "follower" },
  { name: "small puts, proxy", load: "puts", calls: MANY, via: "proxy" },
  { name: "gets of 4 KB", load: "gets", calls: MANY, size: 4000, isSlow: true },
  { name: "small gets, proxy", load: "gets", calls: MANY, via: "proxy" },
  { name: "TLS handshakes", load: "gets", calls: 5000, connections: 5000, via: "tls" },
  { name: "canceled calls", load: "cancels", calls: MANY, isSample: true },
  { name: "watch streams", load: "watches", calls: 5000, size: 60_000 },
  { name: "watch streams, proxy", load: "watches", calls: 5000, size: 1000, via: "proxy" },
  { name: "watches of large events", load: "replays", ...LARGE, calls: 8, isSlow: true },
  { name: "leases, follower", load: "leases", calls: 10_000, via: "follower" },
  { name: "locks", load: "locks", calls: 3000 },
  { name: "log-ins", load: "logins", calls: 5000, hasUsers: true },
];
