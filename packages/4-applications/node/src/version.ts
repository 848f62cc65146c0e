import manifest from '../package.json' with { type: 'json' };

/** The release of Flotilla. All packages have the same. */
export const VERSION: string = manifest.version;
