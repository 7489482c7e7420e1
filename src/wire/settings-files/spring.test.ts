import assert from "node:assert/strict";
import { test } from "node:test";
import type { Findings } from "./findings.ts";
import { type PropertiesChoice, readProperties } from "./properties.ts";
import { matchesProfiles } from "./profile-expression.ts";
import { readSpringYaml } from "./spring-yaml.ts";

const ON = "spring.config.activate.on-profile";

/** The keys as `NAME=VALUE` with spaces between, and then a line for each finding. */
function told(read: (findings: Findings) => Map<string, string>): string {
  const warnings: string[] = [];
  const note = (one: string): void => void warnings.push(one);
  const pairs = [...read({ note, difference: note })].map((pair) => pair.join("="));
  return [pairs.toSorted().join(" "), ...warnings].join("\n");
}

const properties = (file: string, choice?: PropertiesChoice): string =>
  told((findings) => readProperties(Buffer.from(file), findings, choice));
const yaml = (file: string, ...profiles: string[]): string =>
  told((findings) => readSpringYaml(Buffer.from(file), profiles, findings));

test("an inactive profile of .properties is left out, and the difference names the flag", () => {
  for (const separator of ["#---", "!---", "#--- \r", "! x\n#---", "# x\n\n#---"]) {
    for (const name of [ON, `${ON}[0]`, "spring.config.activate.onProfile", "spring.profiles"]) {
      const file = `a=live\n${separator}\n${name}=test\na=memory\nb=drop\n#---\nc=1`;
      assert.match(properties(file), /^a=live c=1\nline \d.*--profile.*--document$/);
      assert.equal(properties(file, { profiles: ["default"] }), "a=live c=1");
      assert.equal(properties(file, { profiles: ["test"] }), "a=memory b=drop c=1");
      assert.equal(properties(file, { document: 3 }), "c=1");
    }
  }
});

test("a separator that Spring takes for a comment does not merge a profile in silence", () => {
  for (const separator of [" #---", "#----", "# x\n#---", "#---\n# x"]) {
    const file = `a=1\n${separator}\n${ON}=test`;
    assert.match(properties(file), /\nline \d.* separates no documents/);
    assert.match(properties(file, { profiles: ["test"] }), /separates no documents/);
  }
});

test("a file without profiles is read as Java reads it, whatever its comments", () => {
  assert.equal(properties("#---\na=1\n#---\nb=\\\n#---\n#-----"), "a=1 b=#---");
  assert.equal(properties("a=1", { document: 2 }), "a=1");
  const lists = "a[0]=1\na[1]=2\n#---\na[0]=3";
  assert.match(properties(lists), /^a\[0]=3 a\[1]=2\nline 4.*--profile/);
  assert.equal(properties(lists, { profiles: ["default"] }), "a[0]=3");
});

test("the file's active, default, included and grouped profiles count", () => {
  const rest = `\n---\n${ON}: [x, y]\na: 1`;
  for (const own of ["active: x", "default: x", "include: [y]", "group: {default: z, z: 'w, x'}"])
    assert.match(yaml(`spring.profiles.${own}${rest}`, "default"), /^a=1 /);
  assert.match(
    yaml(`spring: {profiles: {active: [x]}}${rest}`, "z"),
    /^spring\/profiles\/active=z\n.* no document names the profile "z": check its spelling$/,
  );
});

test("what a file cannot decide is refused with --profile, and a difference without it", () => {
  for (const [file, cause] of [
    [`spring.profiles.active=\${MODE:x}\n#---\n${ON}=x\na=1`, /is a placeholder/],
    [`b=1\n#---\n${ON}=x & y | z\na=1`, /not an expression/],
  ] as const) {
    assert.throws(() => properties(file, { profiles: ["default"] }), cause);
    assert.match(properties(file), cause);
  }
  const cloud = "a: 1\n---\nspring.config.activate.on-cloud-platform: kubernetes\na: 2";
  assert.match(yaml(cloud, "default"), /^a=1\n.* cloud platform/);
});

test("quotes stay in a value of .properties, with a warning", () => {
  assert.match(properties('a="x"'), /^a="x"\n.* quotes are part/);
});

test("YAML in a code fence is refused with that cause", () => {
  assert.throws(() => yaml("```yaml\na: 1\n```", "x"), /code fence/);
});

test("expressions of profiles have Spring's grammar", () => {
  for (const [expected, ...expressions] of [
    [true, "a", "!c", "a & b", "c | d | a", "a & !(c | d)", "!!a"],
    [false, "c", "!a", "a & b & c", "(a | b) & c"],
    [undefined, "", "a &", "(a", "a)", "a & b | c", "& a", "(".repeat(20_000)],
  ] as const) {
    for (const one of expressions) assert.equal(matchesProfiles(one, new Set("ab")), expected, one);
  }
});

test("with a profile, YAML has Spring's words and integers", () => {
  const file = "a: on\nb: [No, 'no', 1_000]\nc: -0x10\nd: 1.5\ne: 089\nf.g: ~\nh.i: {}";
  assert.equal(yaml(file, "x"), 'a=true b=[false,"no",1000] c=-16 d=1.5 e=089 f.g=');
  assert.match(yaml("a: 1.10", "x"), /^a=1.1\n.* put it in quotes/);
  assert.match(yaml("a: [2.00, -0.50, 1.0, 10]", "x"), /^a=\[2.0,-0.5,1.0,10]\n/);
  assert.match(yaml("a: 010", "x"), /^a=8\n.* octal/);
});

test("with a profile, a setting that will not come back as it was is a difference", () => {
  assert.match(yaml("a: {text/html: 1}", "x"), /put the name in brackets/);
  assert.match(yaml("a: '[1]'", "x"), /read as JSON/);
  assert.match(
    properties("a.b/c=1\nd.e=[1]", { profiles: ["x"] }),
    /slash will become a dot.*\n.* read as JSON/,
  );
});

test("an empty entry for profiles names no profile", () => {
  for (const empty of ["# active: dev", "~", "{}"])
    assert.equal(yaml(`a: 1\nspring:\n  profiles:\n    ${empty}`, "default"), "a=1");
  const file = `spring:\n  profiles:\n    active:\n---\n${ON}: default\na: 1`;
  assert.match(yaml(file, "default"), /^a=1 /);
});

test("a longer line of dashes, or one with a title, does not merge a profile in silence", () => {
  for (const separator of ["#----------", "#--- test", "# --- test ---", "##---"])
    assert.match(properties(`a=1\n${separator}\n${ON}=test`), /\nline 2.* separates no documents/);
});

test("a group is read once, in however many spellings it contains itself", (t) => {
  const parse = t.mock.method(JSON, "parse");
  const spellings = Array.from({ length: 100 }, (_, n) => `a${"-".repeat(n)}`);
  yaml(`spring.profiles.group.a: [${spellings.join()}]`, "a");
  assert.ok(parse.mock.callCount() < spellings.length);
});
