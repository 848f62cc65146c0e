/** What happens on the way to a new cluster. */
export type FoundingEvent =
  /** A seed waits for the cluster to be founded. Emitted whenever the reason changes. */
  | { readonly name: 'founding.waiting'; readonly reason: string }
  /** This node founded a cluster, and will remember it. */
  | { readonly name: 'founding.founded'; readonly clusterId: string; readonly forced: boolean };
