/** What the store has done since the start, as etcd's metrics count it. */
export class StoreCounters {
  ranges = 0;
  puts = 0;
  /** Range deletes. The number of deleted keys does not matter. */
  deletes = 0;
  /** Transactions of more than one operation. */
  txns = 0;
  /** Bytes of keys and values that were put. */
  putBytes = 0;
}
