import { callGateway, parseXml } from './call';
import { elementsAt, textAt } from './xml';

/** Calls IAM, and returns the element with the result. Empty parameters are left out. */
export async function iam(action: string, parameters: Record<string, string> = {}) {
  const given = Object.entries(parameters).filter(([, value]) => value !== '');
  const body = new URLSearchParams([['Action', action], ['Version', '2010-05-08'], ...given]);
  const response = await callGateway('/', { method: 'POST', body });
  return elementsAt(parseXml(await response.text()), `${action}Result`)[0];
}

/** Calls a paginated IAM list action, and returns the members from all pages. */
export async function listIam(
  action: string,
  list: string,
  parameters: Record<string, string> = {},
) {
  const members: Element[] = [];
  let Marker = '';
  do {
    const page = await iam(action, { ...parameters, Marker, MaxItems: '1000' });
    members.push(...elementsAt(page, `${list}/member`));
    Marker = textAt(page, 'Marker');
  } while (Marker !== '');
  return members;
}

export async function kms<Result>(action: string, input: object): Promise<Result> {
  const headers = {
    'x-amz-target': `TrentService.${action}`,
    'content-type': 'application/x-amz-json-1.1',
  };
  const response = await callGateway('/', { method: 'POST', headers, body: JSON.stringify(input) });
  return (await response.json()) as Result;
}
