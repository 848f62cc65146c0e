// Fails unless all packages, their dependencies on each other and the newest heading of the changelog have one version.
import { projects, read } from './workspace.mjs';

const findings = [];
const flotilla = { folder: '.', name: 'flotilla', manifest: JSON.parse(read('package.json')) };
const all = [flotilla, ...projects()];
const { version } = flotilla.manifest;
const expectVersion = (place, what, found) => {
  if (found !== version)
    findings.push(`${place}: ${what} must be ${version}, as in the root package.json, got ${found}`);
};

expectVersion('CHANGELOG.md', 'the first heading', /^## (\S+)/m.exec(read('CHANGELOG.md'))?.[1]);
for (const { folder, manifest } of all) {
  const place = `${folder}/package.json`;
  const { dependencies, devDependencies, peerDependencies, optionalDependencies } = manifest;
  const needs = { ...dependencies, ...devDependencies, ...peerDependencies, ...optionalDependencies };
  expectVersion(place, 'the version', manifest.version);
  for (const { name } of all) if (name in needs) expectVersion(place, `the dependency ${name}`, needs[name]);
}
const summary = `versions: ${all.length} packages at ${version}, ${findings.length} findings`;
process.stdout.write(`${[...findings, summary].join('\n')}\n`);
process.exitCode = findings.length === 0 ? 0 : 1;
