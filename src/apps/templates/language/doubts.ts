/** Warnings about operations that have two sensible results. Each names the explicit forms. */
export const DOUBTS = {
  number: 'text that is no number is compared with one; ask for it first: x == "auto" or x > 1',
  zero: 'text that is no number counts as 0 here; ask for it first: {% if x == "auto" %}',
  switch: 'the value is neither true nor false; to compare text, write x == "true"',
  unset: "0 equals false; write x == 0 for the number, or {% if x %} to ask whether it is set",
  placeholder:
    "the stored text equals the value that stands for a missing key; " +
    "put that value in quotes, or write {% if keys.x %} to ask whether the key is set",
  folder:
    "no key has this name, so default gives the folder; " +
    'write keys | under: "x/" for the folder, or take the key from keys | ls',
  contains:
    "the list has this text only within an item; " +
    "(x | parse_json) contains searches for whole items, and (x | join) contains for text",
  json:
    "the text holds JSON; " +
    "before size, slice, first or last, write x | parse_json for its items, and x | raw for its characters",
  empty:
    'an empty list or map of JSON counts as empty; write (x | parse_json) == empty, or x == ""',
  join: "join also puts its separator between the items of inner lists; join each of them in a loop",
  default: "default keeps false; add allow_false: true if this is meant, or use {% if x %}",
} as const;

export type Doubt = keyof typeof DOUBTS;
