import { chmod, mkdir, readFile, writeFile } from 'node:fs/promises';
import { randomInt } from 'node:crypto';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, test } from 'vitest';
import { answersOk } from './harness/http.js';
import { environmentOf, readManifest, writeNames } from './harness/pods.js';
import { Running, temporaryFolder } from './harness/program.js';
import { commandLine, repository } from './harness/runtimes.js';
import { until } from './harness/until.js';

test('the manifest agrees with itself', async () => {
  const { Service: service, StatefulSet: set, PodDisruptionBudget: budget } = await readManifest();
  const { labels } = set.spec.template.metadata;
  const { containers, volumes } = set.spec.template.spec;
  const [container] = containers;

  expect(set.spec.podManagementPolicy).toBe('Parallel');
  expect(set.spec.serviceName).toBe(service.metadata.name);
  expect(service.spec).toMatchObject({ clusterIP: 'None', publishNotReadyAddresses: true });
  for (const selected of [service.spec.selector, set.spec.selector.matchLabels, budget.spec.selector.matchLabels]) {
    expect(labels).toMatchObject(selected);
  }
  // A majority stays.
  expect(budget.spec.maxUnavailable).toBeLessThan(set.spec.replicas / 2);

  const ports = container.ports.map(({ name, containerPort }) => ({ name, port: containerPort }));
  expect(service.spec.ports).toEqual(ports);
  const environment = environmentOf(container, 'flotilla-0');
  const portOf = (name: string): number => Number(new URL(environment[name] ?? '').port);
  expect(ports).toEqual([
    { name: 'peers', port: portOf('FLOTILLA_LISTEN') },
    { name: 'http', port: portOf('FLOTILLA_HTTP') },
  ]);
  expect(portOf('FLOTILLA_ADVERTISE')).toBe(portOf('FLOTILLA_LISTEN'));
  expect(Object.values(environment).join(), 'no reference is left').not.toContain('$(');

  const mounted = container.volumeMounts.map(({ name }) => name);
  const there = [
    ...volumes.map(({ name }) => name),
    ...set.spec.volumeClaimTemplates.map(({ metadata }) => metadata.name),
  ];
  expect(there.toSorted()).toEqual(mounted.toSorted());
  const recipe = await readFile(join(repository, 'deploy/Containerfile'), 'utf8');
  expect(recipe).toMatch(/^ENTRYPOINT \["flotilla"\]$/m);
});

test('what docs/kubernetes.md says is typed as it stands, and the container’s command serves with the manifest’s environment', async () => {
  const page = await readFile(join(repository, 'docs/kubernetes.md'), 'utf8');
  const [prepare = '', ask = ''] = [...page.matchAll(/```sh\n([\s\S]*?)```/g)].map(([, commands]) => commands);
  const { StatefulSet: set } = await readManifest();
  const { containers, terminationGracePeriodSeconds } = set.spec.template.spec;
  const [container] = containers;
  await using folder = await temporaryFolder();
  const bin = join(folder.path, 'bin');
  await mkdir(bin);
  const { command, args } = commandLine('node');
  const program = [command, ...args].map((word) => `'${word}'`).join(' ');
  const commands = {
    flotilla: `exec ${program} "$@"`,
    // A secret is a folder with its files, an image is this repository, and a command in a pod has the pod's
    // environment.
    kubectl: `case "$1 $2" in
  'create secret')
    secret=$4; mkdir "$secret"; shift 4
    for file; do pair=\${file#--from-file=}; cp "\${pair#*=}" "$secret/\${pair%%=*}"; done ;;
  exec*) . "./$2.env"; shift 3; exec "$@" ;;
esac`,
  };
  for (const [name, script] of Object.entries(commands)) {
    await writeFile(join(bin, name), `#!/bin/sh\nset -e\n${script}\n`);
    await chmod(join(bin, name), 0o755);
  }
  const PATH = `${bin}:${process.env['PATH'] ?? ''}`;
  const type = async (typed: string): Promise<string> => {
    const ran = await new Running('sh', ['-eu', '-c', typed], { cwd: folder.path, env: { PATH } }).ended;
    expect(ran.code, `${typed}\n${ran.stdout}${ran.stderr}`).toBe(0);
    return ran.stdout;
  };
  await type(prepare);

  // All of 127.0.0.0/8 is this machine: each pod has an address of its own, and the ports of the manifest.
  const network = `127.${randomInt(16, 250)}.${randomInt(1, 250)}`;
  const pods = Array.from({ length: set.spec.replicas }, (_, place) => ({
    name: `${set.metadata.name}-${place}`,
    address: `${network}.${place + 1}`,
  }));
  const names = join(folder.path, 'names.mjs');
  const hostOf = (pod: string): string => `${pod}.${set.spec.serviceName}.default.svc`;
  await writeNames(names, Object.fromEntries(pods.map(({ name, address }) => [hostOf(name), address])));
  const running: Running[] = [];
  for (const { name, address } of pods) {
    const folderOf = (volume: string): string => {
      const secret = set.spec.template.spec.volumes.find((candidate) => candidate.name === volume)?.secret.secretName;
      return secret === undefined ? join(folder.path, name, volume) : join(folder.path, secret);
    };
    const place = (text: string): string =>
      container.volumeMounts
        .reduce((path, mount) => path.replace(mount.mountPath, folderOf(mount.name)), text)
        .replace('0.0.0.0', address);
    const own = Object.entries(environmentOf(container, name)).map(([key, text]) => [key, place(text)] as const);
    const env = {
      ...Object.fromEntries(own),
      NODE_OPTIONS: `--import=${pathToFileURL(names).href}`,
      PATH,
      // What Kubernetes adds for a service that applications might have in front of the servers.
      FLOTILLA_CLIENTS_SERVICE_HOST: '10.96.0.7',
      FLOTILLA_CLIENTS_PORT: 'tcp://10.96.0.7:7101',
    };
    await writeFile(
      join(folder.path, `${name}.env`),
      Object.entries(env)
        .map(([key, text]) => `export ${key}='${text}'\n`)
        .join(''),
    );
    running.push(new Running('flotilla', container.args, { cwd: folder.path, env }));
  }
  try {
    const portNamed = (name: string): number | undefined =>
      container.ports.find((port) => port.name === name)?.containerPort;
    for (const { httpGet } of [container.startupProbe, container.livenessProbe, container.readinessProbe]) {
      for (const [place, { address }] of pods.entries()) {
        await until(
          `${httpGet.path} of ${address}`,
          async () => await answersOk(`http://${address}:${portNamed(httpGet.port)}${httpGet.path}`),
          60_000,
          () => running[place]?.isRunning !== true,
        ).catch((error: unknown) => {
          throw new Error(`${String(error)}\n${running[place]?.stderr.slice(-4_000)}`);
        });
      }
    }
    expect(await type(ask)).toMatch(/3 of 3 nodes reachable/);
    const begun = performance.now();
    for (const pod of running) expect(await pod.end('SIGTERM')).toMatchObject({ code: 0 });
    expect(performance.now() - begun).toBeLessThan(terminationGracePeriodSeconds * 1_000);
  } finally {
    await Promise.all(running.map((pod) => pod.end('SIGKILL')));
  }
});
