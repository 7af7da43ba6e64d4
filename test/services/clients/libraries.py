"""Usage: libraries.py CLIENT NAME...   See ../special-characters.test.ts for the contract."""
import asyncio
import os
import sys
from urllib.parse import quote, urlencode
from urllib.request import urlopen
from xml.etree import ElementTree

ENDPOINT, HOST, BUCKET = (os.environ[name] for name in ("AWS_ENDPOINT_URL", "HOST", "BUCKET"))
KEY, SECRET = os.environ["AWS_ACCESS_KEY_ID"], os.environ["AWS_SECRET_ACCESS_KEY"]
REGION = os.environ["AWS_REGION"]
os.environ["AWS_ALLOW_HTTP"] = "true"


def only(items):
    [item] = items
    return item


def boto3(name):
    import boto3

    s3 = boto3.client("s3")
    s3.put_object(Bucket=BUCKET, Key=name, Body=name)
    s3.copy_object(Bucket=BUCKET, Key=f"{name}/{name}", CopySource={"Bucket": BUCKET, "Key": name})
    s3.delete_objects(Bucket=BUCKET, Delete={"Objects": [{"Key": name}]})
    key = only(s3.list_objects_v2(Bucket=BUCKET, Prefix=f"{name}/")["Contents"])["Key"]
    url = s3.generate_presigned_url("get_object", {"Bucket": BUCKET, "Key": key})
    return urlopen(url).read().decode()


def awscrt(name):
    from io import BytesIO
    from awscrt import auth, http, s3

    signing = s3.create_default_s3_signing_config(
        region=REGION, credential_provider=auth.AwsCredentialsProvider.new_static(KEY, SECRET)
    )
    client = s3.S3Client(region=REGION, signing_config=signing, tls_mode=s3.S3RequestTlsMode.DISABLED)

    def send(kind, method, path, body=b"", **more):
        headers = http.HttpHeaders([("Host", HOST), ("Content-Length", str(len(body)))])
        request = http.HttpRequest(method, f"/{BUCKET}{path}", headers, BytesIO(body) if body else None)
        chunks = []
        client.make_request(
            type=s3.S3RequestType[kind],
            request=request,
            on_body=lambda chunk, **_: chunks.append(bytes(chunk)),
            **more,
        ).finished_future.result()
        return b"".join(chunks).decode()

    send("PUT_OBJECT", "PUT", quote(f"/{name}/{name}"), name.encode())
    query = urlencode({"list-type": 2, "prefix": f"{name}/"}, quote_via=quote)
    listing = send("DEFAULT", "GET", f"?{query}", operation_name="ListObjectsV2")
    key = only(ElementTree.fromstring(listing).findall(".//{*}Key")).text
    return send("GET_OBJECT", "GET", quote(f"/{key}"))


def obstore(name):
    from obstore.store import S3Store

    store = S3Store(BUCKET, client_options={"allow_http": True})
    store.put(name, name.encode())
    store.rename(name, f"{name}/{name}")
    return bytes(store.get(only(store.list(name).collect())["path"]).bytes()).decode()


def opendal(name):
    from opendal import Operator

    store = Operator("s3", bucket=BUCKET, endpoint=ENDPOINT, region=REGION)
    store.write(name, name.encode())
    store.copy(name, f"{name}/{name}")
    store.delete(name)
    return bytes(store.read(only(store.list(f"{name}/")).path)).decode()


def pyarrow(name):
    from pyarrow import fs

    store = fs.S3FileSystem(endpoint_override=ENDPOINT, region=REGION)
    with store.open_output_stream(f"{BUCKET}/{name}/{name}") as stream:
        stream.write(name.encode())
    found = only(store.get_file_info(fs.FileSelector(f"{BUCKET}/{name}")))
    return store.open_input_stream(found.path).read().decode()


def tensorstore(name):
    from tensorstore import KvStore

    spec = {"driver": "s3", "bucket": BUCKET, "endpoint": ENDPOINT, "path": f"{name}/"}
    store = KvStore.open(spec).result()
    store[name] = name
    return store[only(store.list().result())].decode()


def row(name):
    import pyarrow

    return pyarrow.table({"part": ["a b+c%20d=100%"], "value": [name]})


def deltalake(name):
    from deltalake import DeltaTable, write_deltalake

    url = f"s3://{BUCKET}/{name}"
    write_deltalake(url, row(name), partition_by=["part"])
    return only(DeltaTable(url).to_pyarrow_table()["value"].to_pylist())


def lance(name):
    import lance

    url = f"s3://{BUCKET}/{name.replace('%', '%25')}"
    lance.write_dataset(row(name), url)
    return only(lance.dataset(url).to_table()["value"].to_pylist())


def pyiceberg(name):
    from pyiceberg.catalog.memory import InMemoryCatalog

    settings = {"s3.endpoint": ENDPOINT, "s3.region": REGION}
    catalog = InMemoryCatalog("test", warehouse=f"s3://{BUCKET}/{name}", **settings)
    catalog.create_namespace("test")
    catalog.create_table("test.rows", row(name).schema).append(row(name))
    return only(catalog.load_table("test.rows").scan().to_arrow()["value"].to_pylist())


def polars(name):
    import polars

    polars.DataFrame({"value": [name]}).write_parquet(f"s3://{BUCKET}/{name}/{name}")
    return only(polars.scan_parquet(f"s3://{BUCKET}/{name}/*").collect()["value"])


def chdb(name):
    import chdb

    def table(file):
        return f"s3('{ENDPOINT}/{BUCKET}/{quote(name)}/{file}', '{KEY}', '{SECRET}', 'CSV', 'v String')"

    chdb.query(f"INSERT INTO FUNCTION {table(quote(name))} SELECT '{name}'")
    return str(chdb.query(f"SELECT v FROM {table('*')}", "TSVRaw")).strip()


def icechunk(name):
    from icechunk import Repository, s3_storage

    storage = s3_storage(
        bucket=BUCKET, prefix=name, endpoint_url=ENDPOINT, allow_http=True, force_path_style=True
    )
    Repository.create(storage).writable_session("main").commit(name, allow_empty=True)
    return next(iter(Repository.open(storage).ancestry(branch="main"))).message


def slatedb(name):
    from slatedb.uniffi import DbBuilder, ObjectStore

    async def run():
        store = ObjectStore.resolve(f"s3://{BUCKET}")
        db = await DbBuilder(name, store).build()
        await db.put(b"key", name.encode())
        await db.shutdown()
        db = await DbBuilder(name, store).build()
        value = await db.get(b"key")
        await db.shutdown()
        return value.decode()

    return asyncio.run(run())


for each in sys.argv[2:]:
    print(globals()[sys.argv[1]](each))
