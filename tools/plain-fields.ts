/**
 * Turns the private names of classes into plain ones for the server's bundle: `#state` becomes
 * `$state`. V8's lower tiers reach a private name through slower inline caches, which costs a lightly
 * loaded member a twentieth of its CPU time. The type checker has enforced the privacy already.
 */

/**
 * The modules that each call passes through. Plain fields are enumerable, so this leaves out those
 * whose objects hold credentials or settings, which might be turned into JSON.
 */
const MODULES =
  /^(consensus|storage\/(bolt|disk|mvcc|wal)|state\/(apply|lease|times|holdings)|wire\/(grpc|http2|proto)|common\/(base|timers)|server\/(api(?!\/(access|audit))|grpc-and-json|process))\//;

/** These patterns rely on the formatter: a class at the top level begins and ends in column 0. */
const CLASS = /^(?:export )?(?:abstract )?class (\w+)\b(?!.*\}$)[^]*?^\}/gm;
const DECLARATION = /^( {2}(?:(?:static|readonly|async|get|set) )*\*?)#(\w+)/gm;
const USE = /\.#(\w+)/g;

/** Returns the source of a file below `src/` with plain names. Its line numbers stay the same. */
export function plainFields(source: string, file: string): string {
  if (!MODULES.test(file)) return source;
  return source.replace(CLASS, (text, className: string) => {
    const declared = new Set([...text.matchAll(DECLARATION)].map((match) => match[2]));
    // A base class may have a private name that is spelled alike.
    const suffix = /\bextends\b/.test(text) ? `$${className}` : "";
    const plain = (name: string): string => (declared.has(name) ? `$${name}${suffix}` : `#${name}`);
    // A use in any other form, such as `#state in x`, is left undeclared, and fails the build.
    return text
      .replace(DECLARATION, (_, before: string, name: string) => `${before}${plain(name)}`)
      .replace(USE, (_, name: string) => `.${plain(name)}`);
  });
}
