/** Templates as people write them, and one for each accepted difference. */
import type { Sample } from "./inputs.ts";

const asks = (condition: string): string => `{% if ${condition} %}yes{% else %}no{% endif %}`;
const script = (...lines: string[]): Sample => ({ source: `${lines.join("\n")}\n`, ending: ".sh" });
const plain = (source: string): Sample => ({ source });

const CONDITIONS = [
  'keys.word0 == "auto" or keys.word0 > 1',
  'keys.unit1 > 100 or keys.unit1 contains "m"',
  "keys.unit1 != 0",
  "keys.word0 == true",
  "keys.number1 == 1",
  "keys.number3 > keys.number2",
  'keys.unit0 > "5s"',
  'keys.unit0 > ""',
  "keys.unit0 > 5",
  'keys.digits1 < "4bc"',
  "keys.folder0 < 1",
  'keys.list0 contains "https://"',
  'keys.list1 contains "10.0.0.1"',
  'keys.list0[0] == "["',
  "keys.list2 == empty",
];

const OTHERS = [
  "upstream api {\n{%- for i in services.api %}\n  server {{ i.address }} weight={{ i.metadata.weight | number }};\n{%- endfor %}\n}\n",
  "{% for pair in keys %}{{ pair[0] | upcase | replace: '/', '_' }}={{ pair[1] | shell }}\n{% endfor %}",
  '{% assign all = keys | under: "number" %}{{ all | json: 2 }} {{ all | json | size }}',
  '{% assign all = services.api | group_by: "port" %}{% for g in all %}{{ g.name }}:{{ g.items.size }} {% endfor %}',
  '{% liquid\nassign all = "" | split: ","\nfor i in services.api reversed\n assign all = all | push: i.host\nendfor\necho all | yaml %}',
  "{% assign top = false %}{% for i in services.api %}{% if i.port > top %}{% assign top = i.port %}{% endif %}{% endfor %}{{ top }}",
  "{% assign all = nil %}{{ all | push: 1 | json }}",
  '{{ services.api | map: "metadata" | map: "rack" | compact | size }}',
  "{{ 1700000001 | times: 1000000000 }}",
  "{% assign n = keys.unit1 | plus: 0 %}{% if n > 0 %}{{ n }}k{% else %}{{ keys.unit1 }}{% endif %}",
  '{% case keys.number1 %}{% when 1 %}a{% when "1" %}b{% endcase %}',
  `{% assign c = keys.list0 | slice: 0, 1 %}${asks('c == "["')}`,
  "{{ keys.list0 | slice: 2, 5 | upcase }}",
  "{{ keys.list0 | size }}",
  "{{ keys.map0.size }}",
  "{% for x in keys.list1 %}{{ x | json }}{% endfor %}",
  "{{ keys.signs0 | json }}",
  "{{ keys.signs0.port | default: 1 }}",
  "{{ keys.folder0.port | default: 1 }}",
  "{{ services.api[keys.word0] | default: 1 }}",
  "{{ keys.unit0 | times: 1000 }}",
  "{{ keys.number4 | to_integer }}",
  "{{ keys.number4 | times: 100 }}",
  '{{ services.api | map: "tags" | join: "-" }}',
  '{{ services.api[2].is_ip | default: "none" }}',
  "{% for i in services.api if i.is_ip %}{{ i.host }} {% endfor %}",
  "{{ services.api[0].meta.weight | default: 1 }}",
];

/** In the language of 0.1.0. */
export const FIXED: readonly Sample[] = [
  plain(`{% assign x = keys.switch1 | default: false %}${asks("x != false")}`),
  plain(`{% assign x = keys.folder0 | default: nil %}${asks("x")}`),
  ...CONDITIONS.map(asks).map(plain),
  ...OTHERS.map(plain),
  ...["signs0", "signs1", "signs2", "signs3"].flatMap((key) => [
    script("cat <<END", `{"password": {{ keys.${key} | json }}}`, "END"),
    script("cat <<'END'", `{"password": {{ keys.${key} | yaml }}}`, "END"),
    script(`{% assign p = keys.${key} | json %}cat <<END`, '{"password": {{ p | raw }}}', "END"),
    script("printf %s '{", `"password": {{ keys.${key} | json | raw }}}'`),
    script(`p={{ keys.${key} | json }}`, 'printf %s "$p"'),
    script(`p={{ keys.${key} | shell }}`, 'printf %s "$p"'),
  ]),
];

/** Since 1.0.0, filters keep bytes that are not UTF-8, such as these: FF 00 C3 28 80. */
export const BINARY: readonly Sample[] = [
  "base64_encode",
  "sha256",
  'hmac_sha256: "key"',
  'append: "é" | base64_encode',
  "size",
].map((filters) => plain(`{% assign x = "/wDDKIA=" | base64_decode %}{{ x | ${filters} }}`));
