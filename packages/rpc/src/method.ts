/** One method of a service in `services.ts`, with its protobuf serializers. */
export interface Method {
  readonly path: string;
  requestSerialize(request: unknown): Buffer;
  requestDeserialize(bytes: Buffer): unknown;
  responseSerialize(response: unknown): Buffer;
  responseDeserialize(bytes: Buffer): unknown;
}

export type RequestOf<Of extends Method> = Parameters<Of['requestSerialize']>[0];
export type ResponseOf<Of extends Method> = ReturnType<Of['responseDeserialize']>;

/** The methods of a service, by their names in the .proto file. */
export type Methods<Name extends PropertyKey = string> = Readonly<Record<Name, Method>>;
