import { withControls } from './call';

/** The elements at a path of names, such as `Users/member`. */
export function elementsAt(root: Element | null | undefined, path: string): Element[] {
  return path
    .split('/')
    .reduce(
      (parents, name) =>
        parents.flatMap((each) => [...each.children].filter((child) => child.localName === name)),
      root == null ? [] : [root],
    );
}

/** The text of the first element at a path; empty when there is none. */
export function textAt(root: Element | null | undefined, path: string): string {
  return withControls(elementsAt(root, path)[0]?.textContent ?? '');
}

export function serialize(element: Element): string {
  return withControls(new XMLSerializer().serializeToString(element), (code) => `&#${code};`);
}

/** Serializes an element from text (escaped) or serialized children. Empty text yields ''. */
export function xml(name: string, content: string | number | readonly string[]): string {
  if (content === '') return '';
  const inner =
    typeof content === 'object'
      ? content.join('')
      : `${content}`.replace(/[&<>\p{Cc}]/gu, (character) => `&#${character.charCodeAt(0)};`);
  return `<${name}>${inner}</${name}>`;
}
