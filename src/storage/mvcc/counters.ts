/** What the store has done since the start, as etcd's metrics count it. */
export class StoreCounters {
  ranges = 0;
  puts = 0;
  /** Delete operations. Each counts once, however many keys it deletes. */
  deletes = 0;
  /** Transactions of more than one operation. */
  txns = 0;
  /** Bytes of keys and values that were put. */
  putBytes = 0;
}
