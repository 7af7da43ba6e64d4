import { optionalElement, textElement } from '@azimuth/s3-protocol';

import { memberList } from './query-document';
import type { Children } from './query-document';
import { validationError } from './query-error';
import type { QueryParameters } from './query-parameters';

const PAGE_ITEMS_DEFAULT = 100;
const PAGE_ITEMS_MAX = 1_000;
const MARKER = { lengthMax: 1_024, pattern: /^[\u0020-\u00ff]+$/ };

/**
 * Returns one page of items by name, according to `Marker` and `MaxItems`. A marker names the last
 * item sent, so pages stay correct while items are added and removed.
 *
 * @param render makes the elements of the page. `IsTruncated` and `Marker` follow them.
 * @throws QueryError ValidationError
 */
export function pageOf<Item>(
  parameters: QueryParameters,
  all: readonly Item[],
  nameOf: (item: Item) => string,
  render: (items: readonly Item[]) => Children,
): Children {
  const itemsMax = parameters.optionalInteger('MaxItems', 1, PAGE_ITEMS_MAX) ?? PAGE_ITEMS_DEFAULT;
  const marker = parameters.optionalText('Marker', MARKER);
  const after = marker === null ? '' : decodeMarker(marker);
  const rest = all
    .filter((item) => nameOf(item) > after)
    .sort((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1));
  const last = rest.length > itemsMax ? rest[itemsMax - 1] : undefined;
  return [
    ...render(rest.slice(0, itemsMax)),
    textElement('IsTruncated', last !== undefined),
    optionalElement('Marker', last === undefined ? null : encodeMarker(nameOf(last))),
  ];
}

/** Returns a `render` callback for {@link pageOf} that emits one `<member>` per item. */
export function asMembers<Item>(name: string, elementsOf: (item: Item) => Children) {
  return (items: readonly Item[]): Children => [memberList(name, items.map(elementsOf))];
}

function encodeMarker(name: string): string {
  return Buffer.from(name, 'utf8').toString('base64url');
}

function decodeMarker(marker: string): string {
  const name = Buffer.from(marker, 'base64url').toString('utf8');
  if (encodeMarker(name) === marker) return name;
  throw validationError('Marker', marker, 'be a marker that an earlier page returned');
}
