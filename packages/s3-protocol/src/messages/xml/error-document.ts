import type { S3Error } from '../s3-error';
import { element, plainDocument, quotingElement, textElement } from './xml-writer';

export interface ErrorContext {
  /** Path of the request, as the client addressed it. */
  readonly resource: string;
  readonly requestId: string;
  readonly hostId: string;
  readonly isControl?: boolean;
}

/**
 * `<Error>` with Code, Message, the details of the error, Resource, RequestId and HostId. S3
 * Control wraps it in `<ErrorResponse>`, and the AWS SDK for Go finds its code only there.
 */
export function errorDocument(error: S3Error, context: ErrorContext): string {
  const cause = [
    textElement('Code', error.code),
    quotingElement('Message', error.message),
    ...Object.entries(error.detail).map(([name, value]) => quotingElement(name, value)),
  ];
  const ids = [textElement('RequestId', context.requestId), textElement('HostId', context.hostId)];
  return context.isControl === true
    ? plainDocument('ErrorResponse', [element('Error', cause), ...ids])
    : plainDocument('Error', [...cause, quotingElement('Resource', context.resource), ...ids]);
}
