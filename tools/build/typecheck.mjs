// Checks the types of all sources and tests. Projects with the same compiler options are checked as one program, since
// each would check the sources of its dependencies again. The build still compiles each package by itself.
import { spawnSync } from 'node:child_process';
import { globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';

const FOLDER = '.nx/typecheck';

const projects = globSync([
  '{packages/*,apps,tools,tools/proof}/*/tsconfig{,.test}.json',
  'examples/tsconfig.json',
]).map((path) => {
  const { extends: base, compilerOptions, include, exclude = [] } = JSON.parse(readFileSync(path, 'utf8'));
  const absolute = (relative) => resolve(dirname(path), relative);
  const options = JSON.stringify([absolute(base), compilerOptions]);
  return { path: resolve(path), options, include: include.map(absolute), exclude: exclude.map(absolute) };
});

mkdirSync(FOLDER, { recursive: true });
for (const [number, alike] of [...Map.groupBy(projects, ({ options }) => options).values()].entries()) {
  const path = `${FOLDER}/${number}.json`;
  const [include, exclude] = ['include', 'exclude'].map((list) => alike.flatMap((project) => project[list]));
  writeFileSync(
    path,
    JSON.stringify({ extends: alike[0].path, compilerOptions: { rootDir: resolve('.') }, include, exclude }),
  );
  const { status } = spawnSync(process.execPath, ['node_modules/typescript/bin/tsc', '-p', path], { stdio: 'inherit' });
  if (status !== 0) process.exitCode = 1;
}
