import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;

/** Usage: java Sdk.java NAME... See ../special-characters.test.ts for the contract. */
class Sdk {
  public static void main(String[] names) {
    String bucket = System.getenv("BUCKET");
    try (S3Client s3 = S3Client.builder().forcePathStyle(true).build()) {
      for (String name : names) {
        s3.putObject(r -> r.bucket(bucket).key(name + "/" + name), RequestBody.fromString(name));
        for (var found : s3.listObjectsV2(r -> r.bucket(bucket).prefix(name + "/")).contents()) {
          var body = s3.getObjectAsBytes(r -> r.bucket(bucket).key(found.key()));
          System.out.println(body.asUtf8String());
        }
      }
    }
  }
}
