/** A grant of keys or of a machine, as a refusal names it. */
export interface NamedGrant {
  readonly keyspace?: string | number;
  readonly key?: string;
  readonly prefix?: string;
  readonly allow?: readonly string[];
  readonly machine?: string;
  readonly index?: string;
  readonly commands?: readonly string[];
  readonly queries?: readonly string[];
  readonly follow?: boolean;
  readonly state?: boolean;
}

/** The shell command that signs a token with a grant, or with the next wider one that its flags can express. */
export function grantCommand(grant: NamedGrant): string {
  const flags = grant.machine === undefined ? keyFlags(grant) : machineFlags(grant.machine, grant);
  return ['flotilla token create --key token-key.json --subject me', ...flags].join(' ');
}

function keyFlags({ keyspace = 0, key, prefix = '', allow = [] }: NamedGrant): string[] {
  // The command takes a name that ends in a letter or a digit for a whole key.
  const name = key ?? prefix.replace(/[\p{L}\p{M}\p{N}]+$/u, '');
  return [
    ...(keyspace === 0 ? [] : [flag('keyspace', String(keyspace))]),
    ...(name === '' ? [`--all ${allow.join(' ')}`] : allow.map((verb) => flag(verb, name))),
    ...(key === undefined ? [] : ['--exact']),
  ];
}

function machineFlags(
  machine: string,
  { key, index, commands = [], queries = [], follow, state }: NamedGrant,
): string[] {
  const instances = key === undefined ? '--all instances' : `${flag('instances', key)} --exact`;
  return [
    flag('machine', machine),
    index === undefined ? instances : flag('index', index),
    ...commands.map((name) => flag('command', name)),
    ...queries.map((name) => flag('query', name)),
    ...(follow === true ? ['--follow'] : []),
    ...(state === true ? ['--state'] : []),
  ];
}

/** Stored names come from users, so the shell must not read anything into them. */
function flag(name: string, value: string): string {
  return /^\w[\w./:-]*$/.test(value) ? `--${name} ${value}` : `--${name}='${value.replaceAll("'", String.raw`'\''`)}'`;
}
