/** The page of `/console`. `build-console.mjs` puts it into the built module; sources that run unbuilt have none. */
export const CONSOLE_PAGE: string | undefined = undefined;
