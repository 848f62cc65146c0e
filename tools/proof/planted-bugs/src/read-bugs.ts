import { readdirSync, readFileSync } from 'node:fs';
import type { Patch, PlantedBug } from './planted-bug.js';
import { CRASH_LAYERS } from './try-crash-points.js';

const FOLDER = new URL('../bugs/', import.meta.url);
const FIELDS = ['seen', 'effect', 'found by', 'faults', 'scenario', 'crash points'];

/** Reads the bugs of one area. The README describes the format. @throws {SyntaxError} */
export function parseBugs(area: string, text: string): PlantedBug[] {
  return text
    .split(/^=== /m)
    .slice(1)
    .map((section) => {
      const [name = '', ...lines] = section.trimEnd().split('\n');
      const patchesAt = lines.findIndex((line) => line.startsWith('--- '));
      if (patchesAt < 0) throw new SyntaxError(`${area}: ${name} has no patch`);
      const fields = fieldsOf(`${area}: ${name}`, lines.slice(0, patchesAt));
      const list = (field: string): string[] | undefined => fields.get(field)?.split(', ');
      return {
        name,
        area,
        seen: fields.get('seen') ?? '',
        effect: fields.get('effect') ?? '',
        expected: list('found by') ?? [],
        faults: list('faults'),
        scenario: fields.get('scenario'),
        crashPoints: CRASH_LAYERS.find((layer) => layer === fields.get('crash points')),
        patches: patchesOf(lines.slice(patchesAt)),
      };
    });
}

function fieldsOf(where: string, lines: readonly string[]): ReadonlyMap<string, string> {
  return new Map(
    lines.map((line) => {
      const colon = line.indexOf(': ');
      const field = line.slice(0, colon);
      if (!FIELDS.includes(field)) throw new SyntaxError(`${where}: unknown field in ${JSON.stringify(line)}`);
      return [field, line.slice(colon + 2)];
    }),
  );
}

/** Each hunk is one patch: lines with ' ' or '-' are what it finds, lines with ' ' or '+' what replaces them. */
function patchesOf(lines: readonly string[]): Patch[] {
  const hunks: { readonly file: string; readonly lines: string[] }[] = [];
  let file = '';
  for (const line of lines) {
    if (line.startsWith('--- ')) file = line.slice(4);
    else if (line === '@@') hunks.push({ file, lines: [] });
    else hunks.at(-1)?.lines.push(line);
  }
  const side = (of: readonly string[], other: string): string =>
    of
      .filter((line) => !line.startsWith(other))
      .map((line) => line.slice(1))
      .join('\n');
  return hunks.map((hunk) => ({ file: hunk.file, find: side(hunk.lines, '+'), replace: side(hunk.lines, '-') }));
}

/** All bugs, by area. */
export const ALL_BUGS: readonly PlantedBug[] = readdirSync(FOLDER)
  .toSorted()
  .flatMap((file) => parseBugs(file.replace('.diff', ''), readFileSync(new URL(file, FOLDER), 'utf8')));
