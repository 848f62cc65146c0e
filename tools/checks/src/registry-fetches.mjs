// Finds commands that would fetch one of our packages from a registry. None is published, so a stranger could own
// these names.

const OURS = String.raw`(?:flotilla|@flotilla/[\w-]+)(?![\w./-])`;
/** Other arguments of the same command. */
const ARGUMENTS = String.raw`(?: +[^\s#&|;\x60]+)*? +`;
const FETCHES = [
  new RegExp(String.raw`\b(?:npm|pnpm|yarn|bun|deno|jsr) (?:i|install|add)${ARGUMENTS}${OURS}`),
  new RegExp(String.raw`\b(?:npm|jsr):/?(?:flotilla\b|@flotilla/)`),
  /\b(?:esm\.sh|unpkg\.com|jsdelivr\.net\/npm|jsr\.io)\/@?flotilla\b/,
  /\b(?:npx|npm exec|bunx|dlx)(?: +-\S*)* +(?:@flotilla\/|flotilla@)/,
  // A program cannot know whether the command is installed where it runs.
  /['"`](?:npx|bunx)['"`],.*['"`]@?flotilla\b/,
];
/** Runs the local command if there is one, and fetches the package otherwise. */
const RUNS = /\b(?:npx|npm exec|bunx|dlx)(?: +-\S*)* +flotilla\b/;
const INSTALLS = /^npm (?:start\b|install .*(?:\.tgz|git\+))/;
/** In a deno.json, this makes the name mean a local folder. */
const LINKED = /"links": \["\.\/flotilla"\].*"npm:flotilla@\d+\.\d+\.\d+"/;

/** The lines of a text that fetch one of our packages. `npx flotilla` counts unless an earlier line installs it. */
export function registryFetches(text) {
  const lines = text.split('\n');
  const installed = lines.findIndex((line) => INSTALLS.test(line));
  return lines.filter(
    (line, at) =>
      FETCHES.some((fetch) => fetch.test(line.replace(LINKED, ''))) ||
      (RUNS.test(line) && (installed < 0 || at < installed)),
  );
}
