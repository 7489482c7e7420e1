/** `node tools/console/build.ts`: bundles the console's page into dist/console/. */
import { copyFileSync, globSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { build, type Metafile, type Plugin } from "esbuild";

const root = join(import.meta.dirname, "../..");
const MODULE = "src/apps/console-ui";

/** A module's entry point imports all of its files. The page bundles only those that it uses. */
const onlyWhatIsUsed: Plugin = {
  name: "only-what-is-used",
  setup({ onResolve }) {
    onResolve({ filter: /^\..*\.ts$/ }, ({ path, resolveDir }) => {
      const file = join(resolveDir, path);
      return file.startsWith(join(root, MODULE)) ? undefined : { path: file, sideEffects: false };
    });
  },
};

/**
 * Writes `index.html` and `assets/`, and returns what esbuild has read and written. The name of
 * each asset has a digest of its content.
 */
export async function buildConsolePage(): Promise<Metafile> {
  const folder = join(root, "dist/console");
  rmSync(folder, { recursive: true, force: true });
  const { metafile } = await build({
    absWorkingDir: root,
    entryPoints: [`${MODULE}/main.tsx`, `${MODULE}/styles/icon.svg`],
    outdir: join(folder, "assets"),
    entryNames: "[name]-[hash]",
    loader: { ".svg": "copy" },
    inject: [`${MODULE}/shell/buffer.ts`],
    alias: { "@exodus/bytes/multi-byte.js": `./${MODULE}/shell/multi-byte.ts` },
    plugins: [onlyWhatIsUsed],
    bundle: true,
    splitting: true,
    format: "esm",
    target: ["chrome123", "firefox128", "safari17.5"],
    minify: true,
    legalComments: "none",
    metafile: true,
    logLevel: "warning",
  });
  writeFileSync(join(folder, "index.html"), indexPage(metafile));
  copyLicenses(metafile);
  return metafile;
}

function indexPage({ outputs }: Metafile): string {
  const url = (file: string) => `./assets/${basename(file)}`;
  const files = Object.keys(outputs);
  const script = files.find((file) => outputs[file]!.entryPoint === `${MODULE}/main.tsx`)!;
  const { imports, cssBundle } = outputs[script]!;
  const links = [
    `<link rel="icon" href="${url(files.find((file) => file.endsWith(".svg"))!)}">`,
    `<link rel="stylesheet" href="${url(cssBundle!)}">`,
    ...imports
      .filter(({ kind }) => kind === "import-statement")
      .map(({ path }) => `<link rel="modulepreload" href="${url(path)}">`),
    `<script type="module" src="${url(script)}"></script>`,
  ];
  // esbuild puts the styles of all views into the entry point's CSS file, and writes a redundant
  // CSS file for each view.
  for (const file of files) {
    if (file.endsWith(".css") && file !== cssBundle) rmSync(join(root, file));
  }
  const page = readFileSync(join(root, MODULE, "index.html"), "utf8");
  return page.replace("<!-- assets -->", links.join("\n    "));
}

/** The page contains these libraries, whose licenses have to come with it. */
function copyLicenses({ inputs }: Metafile): void {
  const libraries = Object.keys(inputs).flatMap(
    (path) => /^node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(path)?.[1] ?? [],
  );
  for (const library of new Set(libraries)) {
    const cwd = join(root, "node_modules", library);
    const [license] = globSync("LICENSE*", { cwd });
    if (license === undefined) throw new Error(`${library} has no file with its license`);
    const name = library.replace("@", "").replace("/", "-");
    copyFileSync(join(cwd, license), join(root, `dist/${name}.LICENSE`));
  }
}

if (import.meta.main) await buildConsolePage();
