/**
 * Variables that Kubernetes sets in each pod for every service of the namespace, and Docker for every linked container.
 * For a service named flotilla, or flotilla-something, they look like settings of ours.
 */
const OF_A_SERVICE: readonly { readonly name: RegExp; readonly value: RegExp }[] = [
  { name: /_SERVICE_HOST$/, value: /^[\da-f.:]+$/i },
  { name: /_SERVICE_PORT(_[A-Z\d_]+)?$/, value: /^\d+$/ },
  { name: /_PORT(_\d+_(TCP|UDP|SCTP))?$/, value: /^(tcp|udp|sctp):\/\// },
  { name: /_PORT_\d+_(TCP|UDP|SCTP)_(PROTO|PORT|ADDR)$/, value: /^[\da-z.:]+$/i },
  { name: /_NAME$/, value: /^\/[^/]+\/[^/]+$/ },
  { name: /_ENV_/, value: /^/ },
];

/** Whether a variable describes a service, and is not a setting that somebody misspelt. */
export function isServiceVariable(variable: string, text: string): boolean {
  return OF_A_SERVICE.some(({ name, value }) => name.test(variable) && value.test(text));
}
