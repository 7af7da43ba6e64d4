/**
 * Escapes terminal control and bidirectional override characters, because operators read names that
 * tenants choose. Keeps newlines and tabs. The escapes are valid JSON, so JSON keeps its value.
 */
export function visibleText(text: string): string {
  return text.replace(
    /(?![\n\t])[\p{Cc}\u202a-\u202e\u2066-\u2069]/gu,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}
