import { readdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { answersOk, repository, statusAt, until } from '@flotilla/fleet';
import { expect, test } from 'vitest';
import { environmentOf, readManifest } from './harness/pods.js';
import { StatefulSet } from './harness/stateful-set.js';
import { step } from './harness/step.js';

test('the names, ports and labels of the manifest are consistent', async () => {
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

test('the commands of docs/reference/kubernetes.md start one cluster, which survives scaling and lost volumes', async () => {
  const page = await readFile(join(repository, 'docs/reference/kubernetes.md'), 'utf8');
  const [prepare = '', found = '', ask = ''] = [...page.matchAll(/```sh\n([\s\S]*?)```/g)].map(([, text]) => text);
  await using set = await StatefulSet.create();
  const flotilla = (args: string): Promise<string> => set.type(ask.replace('flotilla status', `flotilla ${args}`));

  await step('the first start bootstraps the cluster, and no container sees the key of another', async () => {
    await set.type(prepare.replace('flotilla-2;', 'flotilla-2 flotilla-3 flotilla-4 flotilla-5;'));
    const [founding = ''] = found.split('\n');
    await set.type(founding);
    await set.start(0, 1, 2);
    await set.ready(0, 1, 2);
    await until('the status reaches all servers', async () => (await set.type(ask)).includes('3 of 3 nodes reachable'));
    expect(await set.keysSeenBy(1)).toEqual([await readFile(join(set.folder, 'tls/flotilla-1/key.pem'), 'utf8')]);
    await flotilla('kv put greeting hello');
    await set.type(found);
  });
  const { clusterId } = await statusAt(set.httpOf(0));

  await step('pod 0 loses its volume and joins', async () => {
    await set.stop(0);
    await rm(set.volumeOf(0), { recursive: true });
    await set.start(0);
    await set.ready(0);
    expect(await statusAt(set.httpOf(0))).toMatchObject({ clusterId });
  });

  await step('three more pods join at once, while pod 0 replaces its former node', async () => {
    await set.start(3, 4, 5);
    await set.ready(3, 4, 5);
    await until(
      'one member has its name',
      async () => (await flotilla('members list')).split('flotilla-0 ').length === 2,
    );
  });

  await step('a removed pod stays alive without joining again', async () => {
    await flotilla('members remove flotilla-5');
    await until('the pod has learned of its removal', () => set.logOf(5).includes('member.removed'));
    expect(await answersOk(`${set.httpOf(5)}/livez`)).toBe(true);
    expect(await answersOk(`${set.httpOf(5)}/readyz`)).toBe(false);
    await set.stop(5, 4);
    await flotilla('members remove flotilla-4');
  });

  await step('pods join with the volumes of removed members, whether these know of their removal or not', async () => {
    await set.start(4, 5);
    for (const pod of [4, 5]) await until('it joins', () => set.logOf(pod).includes('join.joined'));
    await set.ready(4, 5);
    expect((await readdir(set.volumeOf(4))).toSorted()).toEqual(['data', expect.stringMatching(/^data\.removed-/)]);
    for (const pod of [3, 4, 5]) expect(await statusAt(set.httpOf(pod))).toMatchObject({ clusterId });
    expect(await flotilla('kv get greeting')).toContain('hello');
  });

  await step('a majority of the seeds that starts empty while the rest is down does not bootstrap', async () => {
    await set.stop(0, 1, 2, 3, 4, 5);
    for (const pod of [0, 1]) await rm(set.volumeOf(pod), { recursive: true });
    await set.start(0, 1);
    await until('pod 0 tries to join', () => set.logOf(0).includes('join.attempt_failed'));
    expect(set.logOf(0) + set.logOf(1)).not.toContain('founding.');
  });
}, 240_000);
