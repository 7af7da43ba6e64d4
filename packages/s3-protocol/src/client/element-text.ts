/** Returns the text of the first element with this name in a response; empty when there is none. */
export function textOf(xml: string, name: string): string {
  const start = xml.indexOf(`<${name}>`);
  const end = start < 0 ? -1 : xml.indexOf(`</${name}>`, start);
  return end < 0 ? '' : xml.slice(start + name.length + 2, end);
}

/**
 * Extracts the named XML elements in order, up to the first unclosed one. They must have no
 * attributes and must not nest. Unlike a lazy regex, this runs in linear time.
 */
export function elementsOf(
  xml: string,
  ...names: readonly string[]
): { readonly name: string; readonly content: string }[] {
  const start = new RegExp(`<(${names.join('|')})>`, 'g');
  const elements = [];
  for (;;) {
    const name = start.exec(xml)?.[1];
    if (name === undefined) return elements;
    const end = xml.indexOf(`</${name}>`, start.lastIndex);
    if (end < 0) return elements;
    elements.push({ name, content: xml.slice(start.lastIndex, end) });
    start.lastIndex = end;
  }
}

/** Removes the quotes of an ETag from a header or an element. */
export function unquoted(etag: string): string {
  return etag.replace(/&quot;|&#34;|"/g, '');
}
