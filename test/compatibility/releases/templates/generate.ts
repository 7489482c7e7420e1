/** Templates from a seed: one operation on random values, within random tags that do not change it. */
import { Prng } from "../../../../src/common/base/index.ts";
import { KEYS, type Sample } from "./inputs.ts";

/** Each `<NAME>` is replaced by one of the texts of that name. */
type Grammar = Readonly<Record<string, readonly string[]>>;

const NAMES = [...Object.keys(KEYS).map((name) => name.split("/")[0]!), "missing0"];
/** Splits choices at semicolons and line ends. */
const oneOf = (text: string): string[] => text.split(/[;\n]/).map((choice) => choice.trim());

/** The language of 0.1.0. */
const FIRST: Grammar = {
  TEMPLATE: [
    "<BODY>",
    "<BODY>",
    "{% for n in (1..1) %}<BODY>{% endfor %}",
    "{% if true -%} <BODY>{% endif %}",
  ],
  BODY: oneOf(`{% if <CONDITION> %}yes{% else %}no{% endif %}
    {% unless <CONDITION> %}no{% else %}yes{% endunless %}
    {% if <KEY> == "auto" or <CONDITION> %}yes{% else %}no{% endif %}
    {% if <CONDITION> and <KEY> %}yes{% else %}no{% endif %}
    {% case <KEY> %}{% when <LITERAL> %}a{% when <LITERAL>, <LITERAL> %}b{% else %}c{% endcase %}
    {% assign x = <KEY> | default: <DEFAULT> %}{% if x <EQUALS> <DEFAULT> %}yes{% endif %}
    {% assign x = <KEY> | plus: 0 %}{% if x > 0 %}{{ x }}{% else %}no{% endif %}
    {{ <VALUE> }}; {{ <VALUE> | <WRITE> }}; {% echo <VALUE> | json %}
    {% assign x = <VALUE> %}{{ x | <WRITE> }}
    {% capture x %}{{ <VALUE> | <WRITE> }}{% endcapture %}{{ x | raw }}
    {% for x in <LIST> <MODIFIER> %}{{ forloop.index }} {{ x | json }} {% else %}none{% endfor %}
    {% for i in services.api %}{% if i.<FIELD> <EQUALS> <LITERAL> %}yes{% endif %},{% endfor %}
    {% for i in services.api %}{{ i.<FIELD> | default: "none" | json }} {% endfor %}`),
  KEY: NAMES.map((name) => `keys.${name}`),
  LITERAL: oneOf('0; 1; 9; 80; "1"; "9"; "auto"; "5s"; ""; true; false; nil; empty; blank'),
  DEFAULT: oneOf('0; ""; "auto"; false; nil'),
  EQUALS: oneOf("==; !="),
  ORDER: oneOf("<; <=; >; >="),
  CONDITION: oneOf(`<KEY>; not <KEY>; <KEY> <EQUALS> <LITERAL>; <KEY> <EQUALS> <KEY>
    <KEY> <ORDER> <LITERAL>; <KEY> <ORDER> <KEY>; <KEY> contains <PART>; <KEY>.size > 2
    <KEY>[0] == "["`),
  PART: oneOf('"https://"; "9200"; "10.0.0.1"; "auto"; ","; "["; "port"; 1'),
  VALUE: oneOf(`<KEY>; <KEY> | <TEXT>; <KEY> | <TEXT> | <TEXT>; <KEY> | <ARITHMETIC>; <KEY> | <CUT>
    <KEY> | <OF_LIST>; <KEY> | split: "," | <OF_LIST>; <KEY> | default: <DEFAULT>; <KEY>.size
    <KEY>.port | default: 1; services.api | <CHOICE> | map: "host" | join: ","
    services.api | map: "<FIELD>" | <OF_LIST>`),
  TEXT: oneOf(`upcase; downcase; capitalize; strip; append: "x"; prepend: 1; remove: "a"; url_encode
    replace: ".", "_"; truncate: 5; truncatewords: 1; base64_encode; slugify; strip_newlines`),
  ARITHMETIC: oneOf(`plus: 1; minus: keys.number2; times: 100; divided_by: 3; modulo: 4; abs; ceil
    floor; round: 1; at_least: 2; at_most: 5; to_integer; sum`),
  CUT: oneOf("size; first; last; slice: 0; slice: 1, 3; slice: -2, 2"),
  OF_LIST: oneOf(
    'size; first; last; reverse; sort; sort_natural; uniq; compact; join: "-"; push: 1',
  ),
  FIELD: oneOf("address; host; port; is_ip; tags; tags.first; metadata.weight; metadata.zone"),
  CHOICE: oneOf('where: "<FIELD>"; where: "<FIELD>", <LITERAL>; reject: "is_ip"; sort: "<FIELD>"'),
  WRITE: oneOf("json; yaml; shell; nginx; escape; number; raw"),
  LIST: oneOf("<KEY>; (1..<KEY>); services.api; services.api[0].metadata; services.api[0].tags"),
  MODIFIER: oneOf("; ; reversed; limit: 1; offset: 1; limit: keys.number1; offset: 1, limit: 1"),
};

/** The language of 0.2.0, with only those values and conditions that it has added. */
const SECOND: Grammar = {
  ...FIRST,
  VALUE: oneOf(`<KEY> | seconds; <KEY> | parse_json | <OF_LIST>; <KEY> | parse_url; <KEY> | names
    <KEY> | regex_replace: "\\d", "n"; <KEY> | slice: 0, 2 | <OF_LIST>; keys | lsdir | values
    services.api | tagged: "live" | map: "<FIELD>"; <KEY> | concat: <KEY>; <KEY>.on | default: true`),
  CONDITION: oneOf(`(<KEY> | size) <ORDER> 2; (<KEY> | parse_json) contains <PART>
    (<KEY> | regex_match: "^a"); (<KEY> or <KEY>) and <KEY>.port == 80`),
  WRITE: oneOf("json; env; properties; line"),
  LIST: oneOf("(<KEY> | reverse); (<KEY> | slice: 0, 2); (services.api | by_tag); (keys | lsdir)"),
};

/** The language of 0.9.1, with only the filter that it has added. */
const THIRD: Grammar = {
  ...FIRST,
  BODY: oneOf("{{ <KEY> | typed | <WRITE> }}; {{ keys | explode | typed | <WRITE> }}"),
  WRITE: oneOf("json; yaml; yaml: 2"),
};

const GRAMMARS = { "0.1.0": FIRST, "0.2.0": SECOND, "0.9.1": THIRD } as const;

export function generated(
  language: keyof typeof GRAMMARS,
  { seed, count }: { seed: number; count: number },
): Sample[] {
  const [grammar, prng] = [GRAMMARS[language], new Prng(seed)];
  const expand = (text: string): string =>
    text.replace(/<([A-Z_]+)>/g, (_, name: string) => {
      const choices = grammar[name]!;
      return expand(choices[prng.below(choices.length)]!);
    });
  return Array.from({ length: count }, () => ({ source: expand("<TEMPLATE>") }));
}
