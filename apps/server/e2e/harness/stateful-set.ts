import { randomInt } from 'node:crypto';
import { cp, mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { answersOk, commandLine, repository, Subprocess, temporaryFolder } from '@flotilla/fleet';
import { expect } from 'vitest';
import { environmentOf, type Manifest, readManifest, writeNames } from './pods.js';

const PODS_MAX = 6;
/** A secret or ConfigMap is a folder with its files, and a command in a pod has the pod's environment. */
const KUBECTL = `case "$1" in
  create)
    while [ "\${2#--}" = "$2" ]; do shift; done
    name=$1; mkdir "$name"; shift
    for file; do pair=\${file#--from-file=}; cp "\${pair#*=}" "$name/\${pair%%=*}"; done ;;
  apply) cat "$3" >applied.yaml ;;
  exec) . "./$2.env"; shift 3; exec "$@" ;;
esac`;

/** A stand-in for Kubernetes: each pod of the manifest that was applied last is a process with a loopback address. */
export class StatefulSet implements AsyncDisposable {
  readonly folder: string;
  readonly #removal: AsyncDisposable;
  /** All of 127.0.0.0/8 is this computer, so each pod can have the ports of the manifest. */
  readonly #network = `127.${randomInt(16, 250)}.${randomInt(1, 250)}`;
  readonly #running = new Map<number, Subprocess>();

  private constructor(folder: AsyncDisposable & { readonly path: string }) {
    this.folder = folder.path;
    this.#removal = folder;
  }

  static async create(): Promise<StatefulSet> {
    const set = new StatefulSet(await temporaryFolder());
    const { command, args } = commandLine('node');
    const flotilla = `exec ${[command, ...args].map((word) => `'${word}'`).join(' ')} "$@"`;
    await mkdir(join(set.folder, 'bin'));
    for (const [name, script] of Object.entries({ flotilla, kubectl: KUBECTL })) {
      await writeFile(join(set.folder, 'bin', name), `#!/bin/sh\nset -e\n${script}\n`, { mode: 0o755 });
    }
    await cp(join(repository, 'deploy'), join(set.folder, 'deploy'), { recursive: true });
    const { metadata, spec } = (await readManifest()).StatefulSet;
    const hostOf = (pod: number): string => `${metadata.name}-${pod}.${spec.serviceName}.default.svc`;
    const names = Array.from({ length: PODS_MAX }, (_, pod) => [hostOf(pod), set.#addressOf(pod)] as const);
    await writeNames(join(set.folder, 'names.mjs'), Object.fromEntries(names));
    return set;
  }

  /** Runs shell commands, which must succeed, and returns their output. */
  async type(typed: string): Promise<string> {
    const ran = await new Subprocess('sh', ['-eu', '-c', typed], { cwd: this.folder, env: { PATH: this.#path } }).ended;
    expect(ran.code, `${typed}\n${ran.stdout}${ran.stderr}`).toBe(0);
    return ran.stdout;
  }

  async start(...pods: readonly number[]): Promise<void> {
    const { metadata, spec } = await this.#applied();
    const { containers, volumes } = spec.template.spec;
    const [container] = containers;
    for (const pod of pods) {
      const name = `${metadata.name}-${pod}`;
      const root = this.#rootOf(pod);
      for (const { name: volume, mountPath, subPathExpr = '' } of container.volumeMounts) {
        const { secret, configMap } = volumes.find((candidate) => candidate.name === volume) ?? {};
        const source = secret?.secretName ?? configMap?.name;
        const part = subPathExpr.replace('$(POD_NAME)', name);
        if (source === undefined) await mkdir(join(root, mountPath), { recursive: true });
        else await cp(join(this.folder, source, part), join(root, mountPath), { recursive: true });
      }
      const own = Object.entries(environmentOf(container, name)).map(
        ([key, text]) => [key, text.replace(/^\//, `${root}/`).replace('0.0.0.0', this.#addressOf(pod))] as const,
      );
      const env = {
        ...Object.fromEntries(own),
        NODE_OPTIONS: `--import=${pathToFileURL(join(this.folder, 'names.mjs')).href}`,
        PATH: this.#path,
        // Fewer groups move faster.
        FLOTILLA_NUM_GROUPS: '2',
        // Kubernetes adds such variables for a service in front of the servers.
        FLOTILLA_CLIENTS_SERVICE_HOST: '10.96.0.7',
        FLOTILLA_CLIENTS_PORT: 'tcp://10.96.0.7:7101',
      };
      const exports = Object.entries(env).map(([key, text]) => `export ${key}='${text}'\n`);
      await writeFile(join(this.folder, `${name}.env`), exports.join(''));
      this.#running.set(pod, new Subprocess('flotilla', container.args, { cwd: this.folder, env }));
    }
  }

  /** Waits until the probes of these pods succeed. */
  async ready(...pods: readonly number[]): Promise<void> {
    const [{ startupProbe, livenessProbe, readinessProbe }] = (await this.#applied()).spec.template.spec.containers;
    for (const { httpGet } of [startupProbe, livenessProbe, readinessProbe]) {
      for (const pod of pods) {
        const url = `${this.httpOf(pod)}${httpGet.path}`;
        await (this.#running.get(pod) ?? expect.fail(`pod ${pod} was not started`)).until(url, () => answersOk(url));
      }
    }
  }

  async stop(...pods: readonly number[]): Promise<void> {
    const ended = await Promise.all(pods.map(async (pod) => await this.#running.get(pod)?.end('SIGTERM')));
    expect(ended.map((ran) => ran?.code)).toEqual(pods.map(() => 0));
  }

  /** The private keys among the files of a pod. */
  async keysSeenBy(pod: number): Promise<readonly string[]> {
    const entries = await readdir(join(this.#rootOf(pod), 'etc'), { recursive: true, withFileTypes: true });
    const files = entries.filter((entry) => entry.isFile());
    const texts = await Promise.all(files.map(({ parentPath, name }) => readFile(join(parentPath, name), 'utf8')));
    return texts.filter((text) => text.includes('PRIVATE KEY'));
  }

  httpOf(pod: number): string {
    return `http://${this.#addressOf(pod)}:7201`;
  }

  logOf(pod: number): string {
    return this.#running.get(pod)?.stderr ?? '';
  }

  volumeOf(pod: number): string {
    return join(this.#rootOf(pod), 'var/lib/flotilla');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#running.values()].map((pod) => pod.end('SIGKILL')));
    await this.#removal[Symbol.asyncDispose]();
  }

  async #applied(): Promise<Manifest['StatefulSet']> {
    return (await readManifest(join(this.folder, 'applied.yaml'))).StatefulSet;
  }

  get #path(): string {
    return `${join(this.folder, 'bin')}:${process.env['PATH'] ?? ''}`;
  }

  #addressOf(pod: number): string {
    return `${this.#network}.${pod + 1}`;
  }

  #rootOf(pod: number): string {
    return join(this.folder, `pod-${pod}`);
  }
}
