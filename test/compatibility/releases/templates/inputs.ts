/** What the templates read. A key's name says which kind of value it has. */
export const KEYS: Readonly<Record<string, string>> = {
  number0: "0",
  number1: "1",
  number2: "9",
  number3: "10",
  number4: "1.10",
  number5: "-007",
  word0: "auto",
  word1: "München",
  word2: "a,b c",
  word3: "[::1]:80",
  word4: "",
  switch0: "true",
  switch1: "off",
  unit0: "30s",
  unit1: "10m",
  digits0: "1.2.3",
  digits1: "3fa9",
  list0: '["https://a:9200","https://b:9200"]',
  list1: '["10.0.0.11","auto"]',
  list2: "[]",
  list3: "[10,9]",
  map0: '{"port":80,"on":false}',
  signs0: "ab$cd7",
  signs1: "it's <b>",
  signs2: 'a"b\\c',
  signs3: "`true`\nx",
  "folder0/port": "81",
};

/** The instances of the service `api`, as they are stored. */
export const INSTANCES = [
  { Addr: "10.0.0.1:80", Tags: ["live", "v2"], Meta: { weight: "10", zone: "a" } },
  { Addr: "[fd00::2]:9000", Tags: ["test"], Meta: { weight: "9", zone: "b" } },
  { Addr: "web:80", Tags: [], Meta: { weight: "1" } },
] as const;

export interface Sample {
  readonly source: string;
  /** The ending of the target, such as `.yaml`. For `.sh`, the result is what the script prints. */
  readonly ending?: string;
}
