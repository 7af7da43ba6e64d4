import { useSearch } from 'wouter/use-browser-location';

/** Returns the URL query. Names go in the query because a path would mangle `..` and `%`. */
export function useParameters(): URLSearchParams {
  return new URLSearchParams(useSearch());
}

export function addressOf(path: string, parameters: Record<string, string | undefined>): string {
  const given = Object.entries(parameters).flatMap(([name, value]) =>
    value ? [[name, value]] : [],
  );
  return given.length === 0 ? path : `${path}?${new URLSearchParams(given).toString()}`;
}
