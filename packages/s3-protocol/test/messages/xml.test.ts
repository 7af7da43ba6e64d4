import {
  childrenOf,
  childText,
  element,
  escapeXml,
  parseXml,
  textElement,
  xmlDocument,
} from '@azimuth/s3-protocol';
import fc from 'fast-check';

import { refusal } from '../../../gateway/test/s3/refusal';

function parse(text: string): ReturnType<typeof parseXml> {
  return parseXml(Buffer.from(text));
}

const MALFORMED = refusal('MalformedXML');

describe('parsing request documents', () => {
  it('reads elements, text, references and CDATA', () => {
    const root = parse(
      '<?xml version="1.0"?><Delete xmlns="http://s3.amazonaws.com/doc/2006-03-01/">' +
        '<!-- note --><Object><Key>a&amp;b &#x1F600;&#13;<![CDATA[<raw&amp;>]]></Key></Object></Delete>',
    );
    expect(root.name).toBe('Delete');
    expect(childText(root.children[0]!, 'Key')).toBe('a&b \u{1f600}\r<raw&amp;>');
  });

  it('keeps blanks in text and drops namespace prefixes', () => {
    expect(parse('<s3:A xmlns:s3="x"><s3:K> a  b </s3:K></s3:A>').children[0]).toEqual({
      name: 'K',
      children: [],
      text: ' a  b ',
    });
  });

  it('skips comments, instructions and attributes, and ends lines one way', () => {
    const text =
      '\ufeff<?xml version="1.0"?>\r\n<a b = "&gt;"\n c=\'"\'>1\r\n2\r<!--x--><?y?>3</a ><!--z-->\n';
    expect(parse(text)).toEqual({ name: 'a', children: [], text: '1\n2\n3' });
    expect(parse('<a>&amp;lt;&#38;lt;&#x26;amp;&apos;&quot;</a>').text).toBe('&lt;&lt;&amp;\'"');
  });

  const bomb = `<!DOCTYPE l [<!ENTITY a "aaaaaaaa"><!ENTITY b "&a;&a;&a;">]><l>&b;</l>`;
  it.each([
    ['a DOCTYPE with entities (billion laughs)', bomb],
    ['an external entity', '<!DOCTYPE a [<!ENTITY x SYSTEM "file:///etc/passwd">]><a>&x;</a>'],
    ['an entity that is not predefined', '<a>&nbsp;</a>'],
    ['a reference without end', '<a>x &amp y</a>'],
    ['a reference to nothing', '<a>&#0;</a>'],
    ['a reference to a surrogate', '<a>&#xD800;</a>'],
    ['a reference beyond Unicode', '<a>&#x110000;</a>'],
    ['a control character', '<a>\u0001</a>'],
    ['two roots', '<a/><b/>'],
    ['no root', '   '],
    ['nothing', ''],
    ['text alone', 'hello'],
    ['an open element', '<a><b></a>'],
    ['another prefix at the end', '<x:a></y:a>'],
    ['a reference made of a reference', '<a>&am&#112;;</a>'],
    ['a reference in an attribute that means nothing', '<a b="&x;"/>'],
    ['an attribute without quotes', '<a b=c/>'],
    ['an attribute given twice', '<a b="1" b="2"/>'],
    ['attributes without a space', '<a b="1"c="2"/>'],
    ['a tag in an attribute', '<a b="<c>"/>'],
    ['the end of CDATA in text', '<a>]]></a>'],
    ['CDATA outside of the root', '<a/><![CDATA[x]]>'],
    ['text behind the root', '<a/>x'],
    ['two hyphens in a comment', '<a><!-- -- --></a>'],
    ['an XML declaration in the middle', '<a><?xml version="1.0"?></a>'],
    ['a name that begins with a digit', '<1/>'],
    ['a cut tag', '<a'],
    ['depth', '<a>'.repeat(50) + '</a>'.repeat(50)],
    ['very much depth', '<a>'.repeat(100_000)],
    ['too many elements', `<a>${'<b/>'.repeat(130_000)}</a>`],
  ])('refuses %s', (_what, text) => {
    expect(() => parse(text)).toThrow(MALFORMED);
  });

  it('refuses bytes that are not UTF-8', () => {
    expect(() => parseXml(Buffer.from([0x3c, 0x61, 0x3e, 0xff, 0x3c, 0x2f, 0x61, 0x3e]))).toThrow(
      MALFORMED,
    );
  });

  it.each(['__proto__', 'constructor', 'prototype', 'unknown'])(
    'takes %s for a name, and the schema refuses it',
    (name) => {
      const root = parse(`<a><${name}><polluted>1</polluted></${name}></a>`);
      expect(({} as Record<string, unknown>)['polluted']).toBeUndefined();
      expect(() => childrenOf(root, ['Key'])).toThrow(MALFORMED);
    },
  );

  it('refuses a field given twice', () => {
    expect(() => childText(parse('<a><k>1</k><k>2</k></a>'), 'k')).toThrow(MALFORMED);
  });

  // A parser that needs more than linear time would exceed Jest's time limit for a test.
  it.each(['<', '</', '<a', '<a ', '<!--', '<![CDATA[', '<?', '&', '&amp;', 'a="b" ', ' ', ']'])(
    'ends with 2 MiB of %j',
    (unit) => {
      const filling = unit.repeat(Math.floor((2 * 1024 * 1024) / unit.length));
      for (const text of [`${filling}/>`, `<a>${filling}</a>`, `<a ${filling}></a>`]) {
        try {
          parse(text);
        } catch (error) {
          expect(error).toEqual(MALFORMED);
        }
      }
    },
  );

  it('never fails otherwise than with MalformedXML', () => {
    const markup = fc.constantFrom(
      '<',
      '>',
      '/',
      '&',
      ';',
      '"',
      'a',
      '<a>',
      '</a>',
      '<![CDATA[',
      ']]>',
      '&#',
      '<!--',
      '-->',
      '<?',
      '?>',
      '=',
      ' ',
    );
    fc.assert(
      fc.property(fc.array(markup, { maxLength: 30 }), (pieces) => {
        try {
          parse(pieces.join(''));
        } catch (error) {
          expect(error).toEqual(MALFORMED);
        }
      }),
      { numRuns: 500 },
    );
  });
});

describe('writing response documents', () => {
  it('K-6: what is written is what a parser reads back', () => {
    const legal = fc
      .string({ unit: 'binary', maxLength: 40 })
      .filter((text) => !/[\u0000-\u0008\u000b\u000c\u000e-\u001f\ufffe\uffff]/.test(text));
    fc.assert(
      fc.property(legal, (text) => {
        const document = xmlDocument('Root', [element('A', [textElement('Key', text)])]);
        const root = parse(document);
        expect(childText(root.children[0]!, 'Key')).toBe(text);
      }),
      { numRuns: 300 },
    );
  });

  it('K-6: control characters become references, never raw bytes', () => {
    expect(escapeXml('a\u0001b\r\n\t')).toBe('a&#x1;b&#xd;\n\t');
  });
});
