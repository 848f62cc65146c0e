import type { ComponentChildren, VNode } from 'preact';

interface TableProps {
  readonly titles: readonly string[];
  /** The first cell of a row names it. */
  readonly rows: readonly (readonly ComponentChildren[])[];
  /** Where a row becomes a card, `texts` stand below each other, and `figures` side by side. */
  readonly of: 'texts' | 'figures';
  readonly testIds?: readonly string[];
}

/** A table whose rows become cards where it has little room. */
export function Table({ titles, rows, of, testIds }: TableProps): VNode {
  return (
    <div class="table">
      <table class={of}>
        <thead>
          <tr>
            {titles.map((title) => (
              <th scope="col" key={title}>
                {title}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map(([name, ...cells], row) => (
            <tr key={row} data-testid={testIds?.[row]}>
              <th scope="row" data-title={titles[0]}>
                {name}
              </th>
              {cells.map((cell, at) => (
                <td key={at} data-title={titles[at + 1]}>
                  {cell}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
