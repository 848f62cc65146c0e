// Programs do not import this package. What the others need is in internal.ts.
export {};
