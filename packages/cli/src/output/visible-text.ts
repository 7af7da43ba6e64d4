/**
 * Escapes what a terminal would obey, or what would turn the text around. Tenants choose names that
 * operators read. Line ends and tabs stay. JSON keeps its value, because it has the same escapes.
 */
export function visibleText(text: string): string {
  return text.replace(
    /(?![\n\t])[\p{Cc}\u202a-\u202e\u2066-\u2069]/gu,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}
