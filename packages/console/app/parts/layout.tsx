import {
  Group,
  Loader,
  Pagination,
  Paper,
  Stack,
  Table,
  Text,
  Title,
  VisuallyHidden,
} from '@mantine/core';
import { useDocumentTitle } from '@mantine/hooks';
import { useState } from 'react';
import type { ReactNode } from 'react';

import { Problem, visible } from './text';

interface Titled {
  readonly title: string;
  readonly actions?: ReactNode;
  readonly children: ReactNode;
}

export function Page({ title, actions, children }: Titled) {
  useDocumentTitle(`${visible(title)} · Azimuth`);
  return (
    <Stack maw={1200} mx="auto">
      <Group justify="space-between">
        <Title order={1} size="h2" className="name">
          {visible(title)}
        </Title>
        <Group gap="xs">{actions}</Group>
      </Group>
      {children}
    </Stack>
  );
}

export function Section({ title, about, actions, children }: Titled & { readonly about?: string }) {
  return (
    <Paper component="section" aria-label={title} withBorder p="md" miw={0}>
      <Group justify="space-between" align="start" mb="sm" gap="xs">
        <div>
          <Title order={2} size="h5">
            {title}
          </Title>
          {about !== undefined && (
            <Text size="sm" c="dimmed">
              {about}
            </Text>
          )}
        </div>
        <Group gap="xs">{actions}</Group>
      </Group>
      <Stack gap="sm">{children}</Stack>
    </Paper>
  );
}

interface LoadedProps<Data> {
  readonly query: { readonly data: Data | undefined; readonly error: Error | null };
  readonly children: (data: Data) => ReactNode;
}

/** Renders a query's data, a spinner or its error. Stale data stays visible below an error. */
export function Loaded<Data>({ query: { data, error }, children }: LoadedProps<Data>) {
  return (
    <>
      {error !== null && <Problem error={error} />}
      {data !== undefined && children(data)}
      {data === undefined && error === null && (
        <Group p="md" gap="xs" justify="center" role="status" aria-label="Loading">
          <Loader size="sm" aria-hidden />
          <Empty>Loading…</Empty>
        </Group>
      )}
    </>
  );
}

/** Dimmed text for empty states and hints. */
export function Empty({ children }: { readonly children: ReactNode }) {
  return (
    <Text c="dimmed" size="sm">
      {children}
    </Text>
  );
}

export interface Column<Row> {
  readonly title: string;
  readonly cell: (row: Row) => ReactNode;
  /** `detail` is hidden on narrow screens. The other kinds hide their title; `buttons` may wrap. */
  readonly kind?: 'detail' | 'controls' | 'buttons';
}

interface RowsProps<Row> {
  readonly rows: readonly Row[];
  readonly columns: readonly Column<Row>[];
  readonly empty: ReactNode;
}

export function Rows<Row>({ rows, columns, empty }: RowsProps<Row>) {
  if (rows.length === 0) return <Empty>{empty}</Empty>;
  const propsOf = ({ kind }: Column<Row>) => ({
    className: kind === 'detail' ? 'wide-only' : undefined,
    style:
      kind === undefined || kind === 'buttons'
        ? {}
        : { whiteSpace: 'nowrap', width: kind === 'controls' ? '1%' : undefined },
  });
  return (
    <Table highlightOnHover>
      <Table.Thead>
        <Table.Tr>
          {columns.map((column) => (
            <Table.Th key={column.title} {...propsOf(column)}>
              {column.kind === 'controls' || column.kind === 'buttons' ? (
                <VisuallyHidden>{column.title}</VisuallyHidden>
              ) : (
                column.title
              )}
            </Table.Th>
          ))}
        </Table.Tr>
      </Table.Thead>
      <Table.Tbody>
        {rows.map((row, at) => (
          <Table.Tr key={at}>
            {columns.map((column) => (
              <Table.Td key={column.title} {...propsOf(column)}>
                {column.cell(row)}
              </Table.Td>
            ))}
          </Table.Tr>
        ))}
      </Table.Tbody>
    </Table>
  );
}

const PAGE_ROWS_MAX = 200;

/** A paginated table, for lists that tenants can make long enough to freeze the browser. */
export function PagedRows<Row>({ rows, ...rest }: RowsProps<Row>) {
  const [wanted, setPage] = useState(1);
  const total = Math.max(1, Math.ceil(rows.length / PAGE_ROWS_MAX));
  const page = Math.min(wanted, total);
  return (
    <>
      <Rows rows={rows.slice((page - 1) * PAGE_ROWS_MAX, page * PAGE_ROWS_MAX)} {...rest} />
      {total > 1 && (
        <Pagination total={total} value={page} onChange={setPage} withControls={false} />
      )}
    </>
  );
}

/** A two-column table of names and values. */
export function Facts({ facts }: { readonly facts: readonly (readonly [ReactNode, ReactNode])[] }) {
  return (
    <Table variant="vertical" layout="fixed" withTableBorder>
      <Table.Tbody>
        {facts.map(([name, value], at) => (
          <Table.Tr key={at}>
            <Table.Th w="35%" scope="row">
              {name}
            </Table.Th>
            <Table.Td className="name">{value}</Table.Td>
          </Table.Tr>
        ))}
      </Table.Tbody>
    </Table>
  );
}
