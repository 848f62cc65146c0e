import { invalidConfig, shown } from '@flotilla/errors/internal';
import type { CodeFiles, MachinesByName } from '@flotilla/machine/internal';
import { codeFilesOf } from '@flotilla/source-files/internal';
import { sourceOfDatabase } from '@flotilla/tenants/internal';
import type { ServeOptions } from './embedded-server.js';

/**
 * Reads the code of each machine of a program.
 *
 * @param release The option of that name
 * @throws {FlotillaError} InvalidConfig if a change of the code could pass unnoticed among several members
 */
export function codeOfProgram(
  machines: MachinesByName,
  release: string | undefined,
  options: ServeOptions,
): ReadonlyMap<string, CodeFiles> {
  const code = new Map([...machines].map(([name, each]) => [name, codeFilesOf(each, sourceOfDatabase(each)?.module)]));
  const isNamed = release !== undefined || [...machines.values()].some((each) => sourceOfDatabase(each)?.release);
  const [name, { unseen } = { unseen: undefined }] = [...code].find(([, each]) => each.unseen !== undefined) ?? [];
  if (unseen === undefined || isNamed || !hasPeers(options)) return code;
  const reason =
    `is required, because Flotilla cannot see all code of the machine ${shown(name)}: ${unseen}. In a deploy, calls ` +
    'could then run on old code. Give a name that changes with your code, such as its commit hash' +
    ('Deno' in globalThis ? ', or add your sources and node_modules to --allow-read' : '');
  throw invalidConfig('release', reason);
}

function hasPeers({ seeds = [], listen, advertise = [], existingCluster }: ServeOptions): boolean {
  const own = [listen, advertise].flat();
  return existingCluster === true || [seeds].flat().some((seed) => !own.includes(seed));
}
