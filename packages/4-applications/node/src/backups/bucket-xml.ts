// S3's answers are flat XML without attributes on the elements that matter, so they need no parser.

const ENTITIES: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" };

/** The raw content of each element with this name. */
export function elementsOf(xml: string, name: string): string[] {
  return xml
    .split(`<${name}>`)
    .slice(1)
    .flatMap((rest) => {
      const end = rest.indexOf(`</${name}>`);
      return end < 0 ? [] : [rest.slice(0, end)];
    });
}

/** The text of the first element with this name. */
export function textOf(xml: string, name: string): string | undefined {
  return elementsOf(xml, name)[0]?.replaceAll(
    /&(?:(amp|lt|gt|quot|apos)|#(\d{1,7}|x[\da-fA-F]{1,6}));/g,
    (entity, word: string | undefined, digits: string | undefined) => {
      if (word !== undefined) return ENTITIES[word] ?? entity;
      const point = Number(`0${digits}`);
      return point <= 0x10_ffff ? String.fromCodePoint(point) : entity;
    },
  );
}
