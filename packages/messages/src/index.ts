export { isBucketName } from './bucket-name';
export { checkFormSize, FORM_BYTES_MAX, parseBoundary, PostFormReader } from './form/post-form';
export { PulledSource } from './form/pulled-source';
export {
  COPY_SIZE_BYTES_MAX,
  COPY_SOURCE_HEADER,
  copySourceNames,
  copySourceTooLarge,
  parseCopySource,
  parseCopySourceRange,
} from './headers/copy-source';
export type { CopySource } from './headers/copy-source';
export {
  EMPTY_CHECKSUMS,
  headerText,
  isHeader,
  withHeaderParameters,
} from './headers/header-parameters';
export { checkHeaderSection, listItems, parseHeaders } from './headers/headers';
export type { Headers } from './headers/headers';
export { asksForNothing, changesEffect, checkHeaders } from './headers/known-headers';
export {
  asksForBucketLock,
  asksForBypass,
  BYPASS,
  LEGAL_HOLD,
  EVENT_HOLD,
  EVENT_HOLD_PERIOD,
  eventHoldHeaders,
  eventHoldIn,
  LOCK_MODE,
  periodsIn,
  RETENTION_HEADERS,
  LOCK_UNTIL,
} from './headers/lock-headers';
export { contentRange, decideRange } from './headers/range';
export type { ByteRange } from './headers/range';
export {
  exactDate,
  httpDate,
  isoDate,
  parseHttpDate,
  parseIsoDate,
  wholeSeconds,
} from './http-date';
export { checkKeyLength, KEY_BYTES_MAX } from './object-key';
export { canonicalPercent, decodePercent, encodeKey, hexDigit } from './percent-encoding';
export type { Query, RawParameter } from './query';
export { bucketOfHost, bucketUrlOf, isOwnRequest, parseRequestHead } from './request-head';
export type { RequestHead } from './request-head';
export type { RequestNotes, TouchedObject } from './request-notes';
export { resolveTarget } from './request-target';
export { xmlResponse } from './response';
export type { ResponseBody, S3Response } from './response';
export {
  invalidArgument,
  invalidRequest,
  preconditionFailed,
  S3_ERRORS,
  S3Error,
  toS3Error,
} from './s3-error';
export type { S3ErrorCode } from './s3-error';
export { parseStrictJson } from './strict-json';
export {
  BUCKET_TAG_LIMIT,
  checkedTags,
  checkTagCount,
  NO_TAGS,
  OBJECT_TAG_LIMIT,
  parseTaggingDocument,
  parseTaggingHeader,
  parseTagSet,
  tagElements,
  TAGGING_HEADER,
  taggingDocument,
} from './tags';
export type { ObjectTags } from './tags';
export { parseVersionId, refuseVersionId, versionIdOf } from './version-id';
export { errorDocument } from './xml/error-document';
export {
  childrenNamed,
  childrenOf,
  childText,
  elementsAt,
  malformedXml,
  onlyChild,
  parseXml,
  requireRoot,
  requireSetting,
  textAt,
  unimplementedElement,
} from './xml/xml-element';
export type { XmlElement } from './xml/xml-element';
export {
  controlDocument,
  element,
  elementOfType,
  escapeXml,
  optionalElement,
  plainDocument,
  quotingElement,
  textDocument,
  textElement,
  XML_DECLARATION,
  xmlDocument,
} from './xml/xml-writer';
export type { XmlFragment } from './xml/xml-writer';
export { AT_HEADER, COPY_SOURCE_AT_HEADER, parseTimeHeader } from './headers/time-headers';
export type { TimeHeader } from './headers/time-headers';
