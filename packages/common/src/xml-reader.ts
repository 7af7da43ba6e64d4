import { Buffer, isUtf8 } from 'node:buffer';

/** A parsed element. Its untrusted names are never property keys, against prototype pollution. */
export interface XmlElement {
  /** Name without its namespace prefix. */
  readonly name: string;
  readonly children: readonly XmlElement[];
  /**
   * Text directly inside the element, not trimmed. References are decoded, and CDATA is included.
   */
  readonly text: string;
}

/** Maximum element nesting, against parser attacks. The deepest S3 document has 5 levels. */
const DEPTH_MAX = 20;
/** Most elements per document. 10,000 parts with PartNumber, ETag and a checksum need 40,001. */
const ELEMENTS_MAX = 60_000;
const ATTRIBUTES_MAX = 20;

// Names are limited to 100 characters, about twice the longest that S3 uses.
const LOCAL_NAME = '[A-Za-z_\\u00c0-\\uffff][\\w.\\-\\u00b7-\\uffff]{0,99}';
const NAME = `(?:${LOCAL_NAME}:)?${LOCAL_NAME}`;
const START = new RegExp(`<(?:${LOCAL_NAME}:)?(${LOCAL_NAME})`, 'y');
const ATTRIBUTE = new RegExp(`[ \\t\\n]+(${NAME})[ \\t\\n]*=[ \\t\\n]*("[^"<]*"|'[^'<]*')`, 'y');
const START_END = /[ \t\n]*(\/?)>/y;
const END_TAG = new RegExp(`</(${NAME})[ \\t\\n]*>`, 'y');
const COMMENT = '<!--';
const CDATA = '<![CDATA[';

const FORBIDDEN = /[\u0000-\u0008\u000b\u000c\u000e-\u001f\ufffe\uffff]/;

interface OpenElement {
  /** Name with its prefix, which the end tag must repeat. */
  readonly tag: string;
  readonly name: string;
  readonly children: XmlElement[];
  text: string;
}

class XmlSyntaxError extends Error {}

/**
 * Parses an XML document whose size the caller has limited. Returns null when it is not UTF-8, not
 * well-formed, has a DOCTYPE, an entity that is not predefined, or too many or too deep elements.
 */
export function readXml(document: Uint8Array): XmlElement | null {
  try {
    return new XmlReader(decodeUtf8(document)).read();
  } catch (error) {
    if (error instanceof XmlSyntaxError) return null;
    throw error;
  }
}

function decodeUtf8(document: Uint8Array): string {
  if (!isUtf8(document)) throw new XmlSyntaxError();
  // Avoid TextDecoder: it yields two-byte strings even for ASCII, which parse half as fast.
  const text = Buffer.from(document.buffer, document.byteOffset, document.length).toString();
  if (FORBIDDEN.test(text)) throw new XmlSyntaxError();
  // Every line end becomes one line feed (XML 1.0, section 2.11).
  const lines = text.includes('\r') ? text.replaceAll(/\r\n?/g, '\n') : text;
  return lines.startsWith('\ufeff') ? lines.slice(1) : lines;
}

/**
 * Reads the part of XML 1.0 that S3 needs: elements, text, CDATA and comments. There is no
 * DTD, so there are no entities. Attributes must be well-formed and are ignored. The time is linear
 * in the size of any document (`docs/decisions/0003-dependencies.md`).
 */
class XmlReader {
  readonly #text: string;
  #at = 0;
  #elementCount = 0;
  readonly #open: OpenElement[] = [];
  #root: XmlElement | null = null;

  constructor(text: string) {
    this.#text = text;
  }

  read(): XmlElement {
    while (this.#at < this.#text.length) {
      const tag = this.#text.indexOf('<', this.#at);
      this.#addText(tag < 0 ? this.#text.length : tag);
      if (tag >= 0) this.#readMarkup();
    }
    if (this.#root === null || this.#open.length > 0) throw new XmlSyntaxError();
    return this.#root;
  }

  #addText(end: number): void {
    if (end === this.#at) return;
    const text = this.#text.slice(this.#at, end);
    this.#at = end;
    const parent = this.#open.at(-1);
    if (parent !== undefined && !text.includes(']]>')) parent.text += decodeReferences(text);
    else if (parent !== undefined || /[^ \t\n]/.test(text)) throw new XmlSyntaxError();
  }

  #readMarkup(): void {
    switch (this.#text.charAt(this.#at + 1)) {
      case '/':
        this.#endElement();
        break;
      case '!':
        this.#readDeclaration();
        break;
      case '?':
        this.#skipInstruction();
        break;
      default:
        this.#startElement();
    }
  }

  #startElement(): void {
    const start = this.#at;
    const name = this.#take(START)[1] ?? '';
    const tag = this.#text.slice(start + 1, this.#at);
    const isEmpty = this.#skipAttributes();
    this.#elementCount += 1;
    const isSecondRoot = this.#open.length === 0 && this.#root !== null;
    const isTooMuch = this.#elementCount > ELEMENTS_MAX || this.#open.length >= DEPTH_MAX;
    if (isSecondRoot || isTooMuch) throw new XmlSyntaxError();
    const element: OpenElement = { tag, name, children: [], text: '' };
    if (isEmpty) this.#add(element);
    else this.#open.push(element);
  }

  #endElement(): void {
    const [, tag] = this.#take(END_TAG);
    const element = this.#open.pop();
    if (element === undefined || element.tag !== tag) throw new XmlSyntaxError();
    this.#add(element);
  }

  #add({ name, children, text }: OpenElement): void {
    const element = { name, children, text };
    const parent = this.#open.at(-1);
    if (parent === undefined) this.#root = element;
    else parent.children.push(element);
  }

  /** Skips the rest of a start tag. Returns true for a self-closing element. */
  #skipAttributes(): boolean {
    const names: string[] = [];
    for (;;) {
      const end = this.#match(START_END);
      if (end !== null) return end[1] === '/';
      const [, name = '', value = ''] = this.#take(ATTRIBUTE);
      decodeReferences(value);
      if (names.includes(name) || names.length === ATTRIBUTES_MAX) throw new XmlSyntaxError();
      names.push(name);
    }
  }

  #readDeclaration(): void {
    if (this.#text.startsWith(COMMENT, this.#at)) {
      this.#skipTo('--', this.#at + COMMENT.length);
      if (this.#text.charAt(this.#at) !== '>') throw new XmlSyntaxError();
      this.#at += 1;
      return;
    }
    const parent = this.#open.at(-1);
    // Apart from comments, accept only CDATA: all other declarations belong to a DTD.
    if (parent === undefined || !this.#text.startsWith(CDATA, this.#at)) throw new XmlSyntaxError();
    parent.text += this.#skipTo(']]>', this.#at + CDATA.length);
  }

  /** Skips a processing instruction. `<?xml …?>` is allowed only at the start of the document. */
  #skipInstruction(): void {
    const isFirst = this.#at === 0;
    const instruction = this.#skipTo('?>', this.#at + 2);
    if (!/^[A-Za-z_]/.test(instruction)) throw new XmlSyntaxError();
    if (!isFirst && /^xml(?:[ \t\n]|$)/i.test(instruction)) throw new XmlSyntaxError();
  }

  /** Returns the text from offset `start` to the delimiter `end`, and moves past the delimiter. */
  #skipTo(end: string, start: number): string {
    const found = this.#text.indexOf(end, start);
    if (found < 0) throw new XmlSyntaxError();
    this.#at = found + end.length;
    return this.#text.slice(start, found);
  }

  #take(pattern: RegExp): RegExpExecArray {
    const match = this.#match(pattern);
    if (match === null) throw new XmlSyntaxError();
    return match;
  }

  #match(pattern: RegExp): RegExpExecArray | null {
    pattern.lastIndex = this.#at;
    const match = pattern.exec(this.#text);
    if (match !== null) this.#at = pattern.lastIndex;
    return match;
  }
}

const NO_REFERENCE = /&(?!(?:amp|lt|gt|quot|apos|#[0-9]{1,7}|#x[0-9a-fA-F]{1,6});)/;
/** XML's predefined entities. `&amp;` comes last, so that its output is not decoded again. */
const PREDEFINED = [
  ['&lt;', '<'],
  ['&gt;', '>'],
  ['&quot;', '"'],
  ['&apos;', "'"],
  ['&amp;', '&'],
] as const;

function decodeReferences(text: string): string {
  if (!text.includes('&')) return text;
  if (NO_REFERENCE.test(text)) throw new XmlSyntaxError();
  let decoded = text.includes('&#')
    ? text.replaceAll(/&#([^;]+);/g, (_reference, number: string) => characterOf(number))
    : text;
  for (const [reference, character] of PREDEFINED) {
    // Avoid `replaceAll`: its result consists of many small strings, which slow down the GC.
    decoded = decoded.split(reference).join(character);
  }
  return decoded;
}

/** Decodes a character reference (`233`, `xE9`). Leaves `&` escaped, so it is not decoded twice. */
function characterOf(number: string): string {
  const isHex = number.startsWith('x');
  const codePoint = Number.parseInt(isHex ? number.slice(1) : number, isHex ? 16 : 10);
  const isSurrogate = codePoint >= 0xd800 && codePoint <= 0xdfff;
  if (codePoint === 0 || codePoint > 0x10ffff || isSurrogate) throw new XmlSyntaxError();
  return codePoint === 0x26 ? '&amp;' : String.fromCodePoint(codePoint);
}

/** The children with this name, in document order. */
export function childrenNamed(parent: XmlElement, name: string): readonly XmlElement[] {
  return parent.children.filter((child) => child.name === name);
}

/** All descendants with this path of names. */
export function elementsAt(parent: XmlElement, ...path: readonly string[]): readonly XmlElement[] {
  return path.reduce((found, name) => found.flatMap((each) => childrenNamed(each, name)), [parent]);
}

/** The text of the first descendant with this path of names. */
export function textAt(parent: XmlElement, ...path: readonly string[]): string | undefined {
  return elementsAt(parent, ...path)[0]?.text;
}
