import type { BucketRecord, Command, IdentityEntry } from '@azimuth/records';

import { IndexModel, listVersionsOf } from '../../../packages/catalog/test/index-model';
import type { ModelCommand, ModelVersion } from '../../../packages/catalog/test/index-model';
import { RootModel } from '../../../packages/catalog/test/root-model';
import type { SimIndexQuery, SimQuery, SimRootQuery } from './sim-query';
import { Timeline, Timelines } from './timeline';

/** The reference model of a group: the result of each command, and the responses at each index. */
interface GroupModel {
  /** Returns the result of the command, or `{ code }` when it is refused. */
  execute(command: Command, index: number, nowMs: number): unknown;
  /** The expected result of `responseTo` when all entries up to `index` are applied. */
  expect(query: SimQuery, index: number): unknown;
}

type PartSummary = {
  readonly partNumber: number;
  readonly etag: string;
  readonly sizeBytes: number;
};

export class IndexGroupModel implements GroupModel {
  readonly latest = new IndexModel();
  /** The keys of all uploads that were ever created, by upload id. */
  readonly keysOfUploads = new Map<string, string>();
  readonly #versions = new Timelines<readonly ModelVersion[]>([]);
  readonly #parts = new Timelines<readonly PartSummary[] | null>(null);

  execute(command: Command, index: number, nowMs: number): unknown {
    const result = this.latest.apply(command as ModelCommand, index, nowMs);
    const args = command.args as { key?: string; uploadId?: string; upload?: UploadAddress };
    const { key, uploadId } = args.upload ?? args;
    if (args.upload !== undefined) this.keysOfUploads.set(args.upload.uploadId, args.upload.key);
    if (key !== undefined) this.#versions.push(key, index, this.latest.versions.get(key) ?? []);
    if (uploadId !== undefined) this.#parts.push(uploadId, index, this.#summaryOf(uploadId));
    return result;
  }

  expect(query: SimQuery, index: number): unknown {
    const asked = query as SimIndexQuery;
    if (asked.kind === 'parts') return this.#parts.at(asked.uploadId, index);
    if (asked.kind === 'version') {
      const { key, versionId } = asked;
      const all = this.#versions.at(key, index);
      const version =
        versionId === null ? all[0] : all.find(({ head }) => head.versionId === versionId);
      const { head = null, inline = null, blobs = [] } = version ?? {};
      return { head, inline, blobs };
    }
    const { prefix, limit } = asked;
    const items = listVersionsOf(this.#versions.allAt(index), prefix, '');
    return {
      entries: items.slice(0, limit).map(({ version }) => version),
      isTruncated: items.length > limit,
    };
  }

  #summaryOf(uploadId: string): readonly PartSummary[] | null {
    const parts = this.latest.uploads.get(uploadId);
    return (
      parts?.map(({ partNumber, etag, sizeBytes }) => ({ partNumber, etag, sizeBytes })) ?? null
    );
  }
}

interface UploadAddress {
  readonly key: string;
  readonly uploadId: string;
}

export class RootGroupModel implements GroupModel {
  readonly latest = new RootModel();
  readonly #buckets = new Timelines<BucketRecord | null>(null);
  readonly #identities = new Timeline<unknown>({ revision: 0, identities: [] });

  execute(command: Command, index: number, nowMs: number): unknown {
    const result = this.latest.apply(command, index, nowMs);
    const { name } = command.args as { readonly name?: string };
    if (name !== undefined) this.#buckets.push(name, index, this.latest.buckets.get(name) ?? null);
    if (command.name === 'CommitIdentities') {
      const revision = this.latest.identityRevision;
      this.#identities.push(index, { revision, identities: this.#sortedIdentities() });
    }
    return result;
  }

  expect(query: SimQuery, index: number): unknown {
    const asked = query as SimRootQuery;
    if (asked.kind === 'bucket') return this.#buckets.at(asked.name, index);
    return this.#identities.at(index);
  }

  #sortedIdentities(): IdentityEntry[] {
    const byName = [...this.latest.identities].sort(([a], [b]) => (a < b ? -1 : 1));
    return byName.map(([, entry]) => entry);
  }
}
