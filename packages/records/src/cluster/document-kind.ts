/** The name of a kind of JSON documents in the root group. It carries the type of their values. */
export type DocumentKind<Value> = string & { readonly valueType?: Value };
