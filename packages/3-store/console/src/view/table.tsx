import type { ComponentChildren, VNode } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import { useWidth } from './use-width.js';

interface TableProps {
  readonly titles: readonly string[];
  /** The first cell of a row names it. */
  readonly rows: readonly (readonly ComponentChildren[])[];
  /** Where a row becomes a card, `texts` stand below each other, and `figures` side by side. */
  readonly of: 'texts' | 'figures';
  readonly testIds?: readonly string[];
}

/** A table whose rows become cards where it has little room. It says so if it must scroll all the same. */
export function Table({ titles, rows, of, testIds }: TableProps): VNode {
  const [place] = useWidth<HTMLDivElement>(0);
  const [scrolls, setScrolls] = useState(false);
  // After each render, since new rows and a new width can both change it.
  useLayoutEffect(() => setScrolls(place.current !== null && place.current.scrollWidth > place.current.clientWidth));
  return (
    <div class={scrolls ? 'table scrolls' : 'table'} ref={place} tabIndex={scrolls ? 0 : undefined}>
      {scrolls ? <p class="scroll-hint">Scroll sideways for more columns →</p> : null}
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
