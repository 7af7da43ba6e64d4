/**
 * Media types previewed as blobs. None can contain scripts, which must never run in the console's
 * origin. HTML and SVG are shown as plain text.
 */
import { Code } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { useEffect, useState } from 'react';

import { s3 } from '../api/s3';
import type { Address, Entry } from '../api/s3';
import { bytes } from '../parts/format';
import { Empty, Loaded } from '../parts/layout';

const MEDIA = /^(?:image\/(?:png|jpeg|gif|webp|avif)|video\/(?:mp4|webm)|audio\/(?:mpeg|ogg|wav))$/;
const MEDIA_BYTES_MAX = 32 * 1024 * 1024;
const TEXT_BYTES_MAX = 16 * 1024;

interface PreviewProps {
  readonly address: Address;
  readonly entry: Entry;
  readonly type: string;
}

export function Preview({ address, entry: { sizeBytes, etag }, type }: PreviewProps) {
  const isMedia = MEDIA.test(type) && sizeBytes <= MEDIA_BYTES_MAX;
  const query = useQuery({
    queryKey: ['preview', address, etag],
    queryFn: async () => {
      if (sizeBytes === 0) return new ArrayBuffer();
      const headers = { range: `bytes=0-${(isMedia ? MEDIA_BYTES_MAX : TEXT_BYTES_MAX) - 1}` };
      // Override Content-Encoding, or the browser would inflate a decompression bomb.
      return (
        await s3('GET', address, { 'response-content-encoding': 'identity' }, { headers })
      ).arrayBuffer();
    },
    staleTime: 'static',
    gcTime: 0,
  });
  return (
    <Loaded query={query}>
      {(content) => {
        if (isMedia) return <Media content={content} type={type} />;
        const text = new TextDecoder().decode(content, { stream: true });
        if (text === '' || /[\0\ufffd]/.test(text))
          return <Empty>There is no preview of this object.</Empty>;
        return (
          <>
            <Code block mah={280} tabIndex={0} role="region" aria-label="Preview">
              {text}
            </Code>
            {sizeBytes > TEXT_BYTES_MAX && (
              <Empty>These are the first {bytes(TEXT_BYTES_MAX)}.</Empty>
            )}
          </>
        );
      }}
    </Loaded>
  );
}

function Media({ content, type }: { readonly content: ArrayBuffer; readonly type: string }) {
  const [url, setUrl] = useState<string>();
  useEffect(() => {
    const created = URL.createObjectURL(new Blob([content], { type }));
    setUrl(created);
    return () => URL.revokeObjectURL(created);
  }, [content, type]);
  const style = { maxWidth: '100%', maxHeight: 280, alignSelf: 'center', borderRadius: 8 };
  return type.startsWith('image/') ? (
    <img src={url} alt="Preview" style={style} />
  ) : (
    <video src={url} controls aria-label="Preview" style={style} />
  );
}
