/** What needs a parser of YAML. It is loaded on demand. */
import { isScalar, parseAllDocuments, parseDocument, visit } from "yaml";

/** The first syntax error in a YAML text, with its line number; undefined if there is none. */
export function yamlProblem(text: string): string | undefined {
  const [error] = parseAllDocuments(text).flatMap(({ errors }) => errors);
  return error && firstLineOf(error);
}

/** Converts JSON to YAML. Keeps the order of fields, and the digits of long integers. */
export function jsonAsYaml(json: string): string {
  const document = parseDocument(json, {
    intAsBigInt: true,
    uniqueKeys: false,
    compat: "yaml-1.1",
  });
  visit(document, {
    Value(_, node) {
      if (isScalar(node)) delete node.type;
      else node.flow = false;
    },
  });
  return document.toString({ lineWidth: 0 });
}

const firstLineOf = ({ message }: Error): string => message.split("\n")[0]!.replace(/:$/, "");
