import type { RaftNodeOptions } from '@flotilla/cluster/internal';
import { type FlotillaError, invalidConfig } from '@flotilla/errors/internal';
import { closeInOrder } from '../close-in-order.js';
import { MemberNotes } from '../lifecycle/member-notes.js';
import { ServerLifecycle } from '../lifecycle/server-lifecycle.js';
import { openResources } from '../server/open-resources.js';
import { requirePermissions, type ServerConfig } from '../server/server-config.js';
import { certificateReloaderOf } from '../server/tls.js';
import { type SpiffeOptions, SpiffePolicy } from '../spiffe/spiffe-policy.js';
import { VERSION } from '../version.js';
import { EMBEDDED_OPTION_NAMES, embeddedConfig } from './embedded-config.js';
import type { EmbeddedOptions } from './embedded-options.js';
import { GroupNode } from './group-node.js';
import { type Program, startInProgram } from './start-in-program.js';

type GroupOptions = Omit<RaftNodeOptions, keyof EmbeddedOptions>;

/** Starts a member of a single group inside this program. */
export async function startGroup(
  options: GroupOptions & EmbeddedOptions & Pick<SpiffeOptions, 'spiffeMembers'>,
): Promise<GroupNode> {
  const { spiffeMembers, ...rest } = options;
  const group = Object.fromEntries(Object.entries(rest).filter(([name]) => !EMBEDDED_OPTION_NAMES.includes(name)));
  // The node reports invalid addresses.
  const seeds = [...options.members.values()].filter((address) => URL.canParse(address));
  const listen = seeds.filter((address) => address === options.members.get(options.id));
  const spiffe = SpiffePolicy.ofServer({ spiffeMembers });
  spiffe?.requireWss('members', seeds);
  const config = { ...embeddedConfig(options, spiffe), node: { listen, seeds } };
  if (spiffe !== undefined && config.tls === undefined) throw invalidConfig('spiffeMembers', 'needs the option tls');
  requirePermissions(config);
  return await startInProgram(options, config, (program) => {
    const lifecycle = new ServerLifecycle(config, program);
    return lifecycle.retry(() => openGroup(group as unknown as GroupOptions, config, lifecycle, program));
  });
}

async function openGroup(
  options: GroupOptions,
  config: ServerConfig,
  lifecycle: ServerLifecycle,
  program: Program,
): Promise<GroupNode> {
  await using stack = new AsyncDisposableStack();
  const resources = stack.use(await openResources(config, lifecycle));
  const { storage, transports, folder } = resources;
  const { listen } = config.node;
  const { id, members, join = false } = options;
  const mayFoundAlone = members.size === 1;
  const noting = { dataFolder: config.dataFolder, mayFoundAlone };
  const notes = stack.use(mayFoundAlone || join ? await MemberNotes.open(noting) : undefined);
  if (notes !== undefined && notes.others.length > 0 && (await storage.catalog.load()).size === 0)
    throw groupHasGrown(id, notes);
  // A single group pins no keys.
  const holder = { addresses: listen, record: () => ({ nodeId: 0, spkiPins: [] }) };
  const reloader = certificateReloaderOf(config, resources, holder, lifecycle.logger);
  if (reloader !== undefined) stack.use(reloader);
  let failure: FlotillaError | undefined;
  const onFailed = (error: FlotillaError): void => program.failed((failure = error));
  const reopened = (): void => {
    if (failure?.code === 'GroupStopped') failure = undefined;
  };
  const close = (): Promise<void> => closeInOrder(() => kept[Symbol.asyncDispose](), program.close);
  const node = new GroupNode(
    { runtime: lifecycle.runtime, ...options, storage, transports, onFailed },
    { lifecycle, folder, reloader, failure: () => failure, reopened, close, notes },
  );
  await node.start();
  const kept = stack.move();
  lifecycle.logger.info('server.started', {
    version: VERSION,
    pid: process.pid,
    listen,
    dataFolder: config.dataFolder,
  });
  return node;
}

function groupHasGrown(id: number, { others, path }: MemberNotes): FlotillaError {
  return invalidConfig(
    'members',
    `member ${id} had a group with ${others.join(', ')}, and its folder is empty. Mount its disk, or start it under a ` +
      `new id with join: true, and call replaceMember. If that group is gone for good, delete ${path}`,
  );
}
