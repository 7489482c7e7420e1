import type { ComponentChildren } from "preact";

export interface Column<Row> {
  readonly title: string;
  readonly cell: (row: Row) => ComponentChildren;
  /** Aligns the column to the right, as for numbers and buttons. */
  readonly isRight?: boolean;
  /** Left out in a narrow window. */
  readonly isOptional?: boolean;
  /** Only screen readers get the title, as for a column of buttons. */
  readonly isTitleHidden?: boolean;
}

interface Props<Row> {
  readonly label: string;
  readonly columns: readonly Column<Row>[];
  readonly rows: readonly Row[];
  readonly rowKey: (row: Row) => string | number;
  readonly isSelected?: (row: Row) => boolean;
}

/** A link with the class `row-link` makes its whole row clickable. */
export function Table<Row>({ label, columns, rows, rowKey, isSelected }: Props<Row>) {
  const classOf = ({ isRight, isOptional }: Column<Row>) =>
    `${isRight ? "right" : ""} ${isOptional ? "optional" : ""}`;
  return (
    <div class="table" role="group" aria-label={label} tabIndex={0}>
      <table aria-label={label}>
        <thead>
          <tr>
            {columns.map((column) => (
              <th key={column.title} scope="col" class={classOf(column)}>
                <span class={column.isTitleHidden ? "unseen" : undefined}>{column.title}</span>
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr key={rowKey(row)} aria-current={isSelected?.(row) ? "true" : undefined}>
              {columns.map((column) => (
                <td key={column.title} class={classOf(column)}>
                  {column.cell(row)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
