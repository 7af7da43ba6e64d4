import { useSearch } from 'wouter/use-browser-location';

/** The query of the page's address. Names are there, because a path would lose `..` and `%`. */
export function useParameters(): URLSearchParams {
  return new URLSearchParams(useSearch());
}

export function addressOf(path: string, parameters: Record<string, string | undefined>): string {
  const given = Object.entries(parameters).flatMap(([name, value]) =>
    value ? [[name, value]] : [],
  );
  return given.length === 0 ? path : `${path}?${new URLSearchParams(given).toString()}`;
}
