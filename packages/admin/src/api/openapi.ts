import * as z from 'zod';

import { OPERATIONS } from '../operations';
import { ADMIN_PATH, STREAM_TYPE } from './protocol';

const ref = (name: string) => ({ schema: { $ref: `#/components/schemas/${name}` } });

const SCHEMAS = {
  Answer: {
    type: 'object',
    description: 'In a stream, each line is one of these. A line without a field is a heartbeat.',
    properties: {
      progress: { type: 'array', items: {} },
      result: { description: 'What the operation returns; null when it returns nothing.' },
      error: {
        type: 'object',
        required: ['code', 'detail'],
        properties: {
          code: { type: 'string', examples: ['PERMISSION_DENIED'] },
          detail: {
            type: 'object',
            properties: { reason: { type: 'string' }, hint: { type: 'string' } },
          },
        },
      },
    },
  },
};

const SIGNATURE = {
  type: 'apiKey',
  in: 'header',
  name: 'Authorization',
  description: 'AWS Signature Version 4 for the service `s3`. It must cover the body.',
  'x-amazon-apigateway-authtype': 'awsSigv4',
};

/** Describes the API from the table of operations. @see https://spec.openapis.org/oas/v3.1.0 */
export function openApiDocument(): object {
  const served = [...OPERATIONS].filter(([, { needsLocalCaller }]) => needsLocalCaller !== true);
  const paths = served.map(([name, { input, action, isReadOnly }]) => {
    const schema = z.toJSONSchema(input, { io: 'input' });
    const response = { 'application/json': ref('Answer') };
    const post = {
      operationId: name,
      description: `Needs the permission ${action}.${isReadOnly ? ' It changes nothing.' : ''}`,
      'x-iam-action': action,
      'x-read-only': isReadOnly,
      requestBody: { content: { 'application/json': { schema } } },
      responses: {
        200: { description: 'The result.', content: { ...response, [STREAM_TYPE]: ref('Answer') } },
        default: { description: 'An error.', content: response },
      },
    };
    return [ADMIN_PATH + name, { post }] as const;
  });
  return {
    openapi: '3.1.0',
    info: { title: 'Azimuth admin API', version: '1' },
    security: [{ signature: [] }],
    paths: Object.fromEntries(paths),
    components: { schemas: SCHEMAS, securitySchemes: { signature: SIGNATURE } },
  };
}
