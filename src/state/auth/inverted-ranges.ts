/**
 * A range whose end is not above its key holds no keys, so allowing it gives nothing away. But a
 * transaction with this range may also write, and all members must then decide alike. etcd allows
 * the range if the search in its red-black tree of permissions reaches a permission that holds the
 * key, and that depends on the shape of the tree. So this file builds a tree of the same shape
 * (Cormen et al., Introduction to Algorithms, section 13.3; etcd `pkg/adt/interval_tree.go`).
 */
import { compareBytes } from "../../common/base/index.ts";

/** From `start` up to, but without, `end`. Undefined: there is no end. */
export interface Interval {
  readonly start: Uint8Array;
  readonly end: Uint8Array | undefined;
}

export interface PermissionTree extends Interval {
  isRed: boolean;
  /** The left child, then the right one. */
  readonly children: (PermissionTree | undefined)[];
}

/**
 * Builds the red-black tree that etcd would build. Its shape depends on the order of `intervals`,
 * which must be that of the user's roles and, within a role, the stored order.
 */
export function treeOf(intervals: readonly Interval[]): PermissionTree | undefined {
  let root: PermissionTree | undefined;
  for (const interval of intervals) {
    root = insert(root, interval);
    root.isRed = false;
  }
  return root;
}

/**
 * Whether etcd's search of the tree, for the inverted range from `key` to `end`, reaches an
 * interval that holds `key`. The search does not go below an interval that lies wholly between
 * `end` and `key`.
 */
export function reaches(
  node: PermissionTree | undefined,
  key: Uint8Array,
  end: Uint8Array,
): boolean {
  if (node === undefined) return false;
  if (compareBytes(key, node.start) < 0) return reaches(node.children[0], key, end);
  if (node.end === undefined || compareBytes(key, node.end) < 0) return true;
  if (compareBytes(node.start, end) >= 0) return false;
  return node.children.some((child) => reaches(child, key, end));
}

/** Whether the interval's end is below `other`, where undefined is above all keys. */
export function endsBefore({ end }: Interval, other: Uint8Array | undefined): boolean {
  return end !== undefined && (other === undefined || compareBytes(end, other) < 0);
}

function insert(node: PermissionTree | undefined, interval: Interval): PermissionTree {
  if (node === undefined) return { ...interval, isRed: true, children: [] };
  const order = compareBytes(interval.start, node.start);
  const side = order < 0 || (order === 0 && endsBefore(interval, node.end)) ? 0 : 1;
  const child = (node.children[side] = insert(node.children[side], interval));
  if (!child.isRed || !child.children.some((grandchild) => grandchild?.isRed)) return node;
  node.isRed = true;
  const sibling = node.children[1 - side];
  if (sibling?.isRed) {
    child.isRed = sibling.isRed = false;
    return node;
  }
  if (child.children[1 - side]?.isRed) node.children[side] = lift(child, 1 - side);
  return Object.assign(lift(node, side), { isRed: false });
}

/** Rotates the child on this side above its parent, and returns that child. */
function lift(parent: PermissionTree, side: number): PermissionTree {
  const child = parent.children[side]!;
  parent.children[side] = child.children[1 - side];
  child.children[1 - side] = parent;
  return child;
}
