import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { repository } from '@flotilla/fleet';
import { parseAllDocuments } from 'yaml';

/** A variable of a container: its value may name earlier ones as `$(NAME)`. */
interface Variable {
  readonly name: string;
  readonly value?: string;
  readonly valueFrom?: { readonly fieldRef: { readonly fieldPath: string } };
}

/** A probe by HTTP. */
interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string };
}

/** The fields of the manifest's container that the tests read. */
export interface Container {
  readonly args: readonly string[];
  readonly env: readonly Variable[];
  readonly ports: readonly { readonly name: string; readonly containerPort: number }[];
  readonly volumeMounts: readonly {
    readonly name: string;
    readonly mountPath: string;
    readonly subPathExpr?: string;
  }[];
  readonly startupProbe: Probe;
  readonly livenessProbe: Probe;
  readonly readinessProbe: Probe;
}

interface Selector {
  readonly matchLabels: Readonly<Record<string, string>>;
}

/** The fields of the manifest that the tests read. */
export interface Manifest {
  readonly Service: {
    readonly metadata: { readonly name: string };
    readonly spec: {
      readonly clusterIP: string;
      readonly publishNotReadyAddresses: boolean;
      readonly selector: Readonly<Record<string, string>>;
      readonly ports: readonly { readonly name: string; readonly port: number }[];
    };
  };
  readonly PodDisruptionBudget: { readonly spec: { readonly maxUnavailable: number; readonly selector: Selector } };
  readonly StatefulSet: {
    readonly metadata: { readonly name: string };
    readonly spec: {
      readonly serviceName: string;
      readonly replicas: number;
      readonly podManagementPolicy: string;
      readonly selector: Selector;
      readonly template: {
        readonly metadata: { readonly labels: Readonly<Record<string, string>> };
        readonly spec: {
          readonly terminationGracePeriodSeconds: number;
          readonly containers: readonly [Container];
          readonly volumes: readonly {
            readonly name: string;
            readonly secret?: { readonly secretName: string };
            readonly configMap?: { readonly name: string };
          }[];
        };
      };
      readonly volumeClaimTemplates: readonly { readonly metadata: { readonly name: string } }[];
    };
  };
}

/** The manifest's objects by kind. */
export async function readManifest(path: string = join(repository, 'deploy/kubernetes.yaml')): Promise<Manifest> {
  const text = await readFile(path, 'utf8');
  const objects = parseAllDocuments(text).map((document) => document.toJS() as { readonly kind: string });
  return Object.fromEntries(objects.map((object) => [object.kind, object])) as unknown as Manifest;
}

/** The environment of a container as Kubernetes makes it for a pod in the namespace `default`. */
export function environmentOf(container: Container, pod: string): Record<string, string> {
  const fields: Readonly<Record<string, string>> = { 'metadata.name': pod, 'metadata.namespace': 'default' };
  const environment: Record<string, string> = {};
  for (const { name, value, valueFrom } of container.env) {
    const text = valueFrom === undefined ? (value ?? '') : (fields[valueFrom.fieldRef.fieldPath] ?? '');
    // A reference to an undefined variable is left unchanged.
    environment[name] = text.replaceAll(/\$\((\w+)\)/g, (reference, known: string) => environment[known] ?? reference);
  }
  return environment;
}

/**
 * Writes a module that, loaded first, makes names of pods lead to loopback addresses, as the cluster's DNS would lead
 * to pods.
 */
export async function writeNames(path: string, addresses: Readonly<Record<string, string>>): Promise<void> {
  await writeFile(
    path,
    `import dns from 'node:dns';
import { syncBuiltinESMExports } from 'node:module';
const addresses = ${JSON.stringify(addresses)};
const { lookup } = dns;
dns.lookup = (host, options, callback = options) => {
  const address = addresses[host];
  if (address === undefined) return lookup(host, options, callback);
  process.nextTick(() => (options.all ? callback(null, [{ address, family: 4 }]) : callback(null, address, 4)));
};
const { lookup: promised } = dns.promises;
dns.promises.lookup = async (host, options) => {
  const address = addresses[host];
  if (address === undefined) return await promised(host, options);
  return options?.all ? [{ address, family: 4 }] : { address, family: 4 };
};
syncBuiltinESMExports();
`,
  );
}
