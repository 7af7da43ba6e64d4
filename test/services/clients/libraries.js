/** Usage: libraries.js CLIENT NAME...   See ../special-characters.test.ts for the contract. */
const assert = require('node:assert');
const { createRequire } = require('node:module');
const { Readable } = require('node:stream');
const { text } = require('node:stream/consumers');
const { inspect } = require('node:util');

const { AWS_ENDPOINT_URL: endpoint, BUCKET: bucket, NPM_PREFIX } = process.env;
const { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey } = process.env;
const requireInstalled = createRequire(`${NPM_PREFIX}/`);

const CLIENTS = {
  async aws(name) {
    const { S3 } = require('@aws-sdk/client-s3');
    const s3 = new S3({ forcePathStyle: true });
    await s3.putObject({ Bucket: bucket, Key: `${name}/${name}`, Body: name });
    const { Contents } = await s3.listObjectsV2({ Bucket: bucket, Prefix: `${name}/` });
    return text((await s3.getObject({ Bucket: bucket, Key: only(Contents).Key })).Body);
  },

  async minio(name) {
    const { Client } = require('minio');
    const { hostname: endPoint, port } = new URL(endpoint);
    const keys = { accessKey: accessKeyId, secretKey: secretAccessKey };
    const s3 = new Client({ endPoint, port: Number(port), useSSL: false, ...keys });
    await s3.putObject(bucket, `${name}/${name}`, name);
    const found = only(await s3.listObjectsV2(bucket, `${name}/`).toArray());
    return (await fetch(await s3.presignedGetObject(bucket, found.name))).text();
  },

  async bun(name) {
    const s3 = new globalThis.Bun.S3Client({ endpoint, bucket });
    await s3.write(`${name}/${name}`, name, { acl: 'public-read' });
    const { key } = only((await s3.list({ prefix: `${name}/` })).contents);
    return (await fetch(s3.presign(key))).text();
  },

  async s3mini(name) {
    const { S3mini } = requireInstalled('s3mini');
    const s3 = new S3mini({ endpoint: `${endpoint}/${bucket}`, accessKeyId, secretAccessKey });
    await s3.putObject(`${name}/${name}`, name);
    return s3.getObject(only(await s3.listObjects('/', `${name}/`)).Key);
  },

  async tus(name) {
    const { S3Store } = requireInstalled('@tus/s3-store');
    const { Upload } = requireInstalled('@tus/utils');
    const store = new S3Store({ s3ClientConfig: { bucket, endpoint, region: 'us-east-1' } });
    for (const id of [name, `${name}/${name}`]) {
      await store.create(new Upload({ id, size: name.length, offset: 0 }));
      await store.write(Readable.from([Buffer.from(name)]), id, 0);
      if (id === name) await store.remove(id);
    }
    return text(await store.read(`${name}/${name}`));
  },
};

function only(items) {
  assert.equal(items.length, 1);
  return items[0];
}

async function main([client, ...names]) {
  for (const name of names) process.stdout.write(`${await CLIENTS[client](name)}\n`);
}

main(process.argv.slice(2)).catch((error) => {
  process.stderr.write(inspect(error));
  process.exitCode = 1;
});
