import type { Family } from "../../../common/observe/index.ts";

/**
 * Metrics that are always 0, for monitoring templates that read them. etcd shows them for its v2
 * store and its proxy, which its server contains without using them.
 */
const ZEROS: readonly (readonly [type: "counter" | "gauge", name: string, help: string])[] = [
  ["counter", "etcd_debugging_store_expires_total", "Total number of expired keys."],
  [
    "counter",
    "etcd_debugging_store_watch_requests_total",
    "Total number of incoming watch requests (new or reestablished).",
  ],
  ["gauge", "etcd_debugging_store_watchers", "Count of currently active watchers."],
  ["gauge", "etcd_grpc_proxy_cache_hits_total", "Total number of cache hits"],
  ["gauge", "etcd_grpc_proxy_cache_keys_total", "Total number of keys/ranges cached"],
  ["gauge", "etcd_grpc_proxy_cache_misses_total", "Total number of cache misses"],
  ["counter", "etcd_grpc_proxy_events_coalescing_total", "Total number of events coalescing"],
  [
    "gauge",
    "etcd_grpc_proxy_watchers_coalescing_total",
    "Total number of current watchers coalescing",
  ],
];

export const zeroFamilies = (): Family[] =>
  ZEROS.map(([type, name, help]) => ({ type, name, help, samples: () => [[{}, 0]] }));
