/** Metrics that etcd shows and quord does not, and why. */
export const LEFT_OUT: readonly (readonly [why: string, names: RegExp])[] = [
  ["no Go", /^go_(goroutines|info|gc_go|sched_|memstats_)|^etcd_server_go_version$/],
  [
    "nothing reads or writes the store of the API before this one",
    /^etcd_debugging_store_(reads|writes)_/,
  ],
  ["a response takes microseconds, of which asking a clock would be a part", /_watch_send_loop_/],
];
