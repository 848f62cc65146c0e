// A phone has no room for three columns of sentences, so style.css shows each row of such a table as a card.

const COLUMNS_MIN = 3;
/** A table whose cells are all shorter, in characters, holds figures or words. Those are best compared in columns. */
const SENTENCE_LENGTH = 40;

/** A plugin for markdown-it that gives each cell of such a table the title of its column, as `data-title`. */
export function tableCards(markdown) {
  markdown.core.ruler.push('table-cards', ({ tokens }) => {
    let start = 0;
    for (const [at, { type }] of tokens.entries()) {
      if (type === 'table_open') start = at;
      if (type === 'table_close') addTitles(tokens.slice(start, at));
    }
  });
}

function addTitles(table) {
  const titles = cellsOf(table, 'th_open');
  const cells = cellsOf(table, 'td_open');
  if (titles.length < COLUMNS_MIN || cells.every(({ text }) => text.length < SENTENCE_LENGTH)) return;
  for (const [at, { token }] of cells.entries()) token.attrSet('data-title', titles[at % titles.length].text);
}

/** The content of a cell is in the token after the one that opens it. */
function cellsOf(table, type) {
  return table.flatMap((token, at) =>
    token.type === type ? { token, text: table[at + 1].children.map(({ content }) => content).join('') } : [],
  );
}
