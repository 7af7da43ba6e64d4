#!/usr/bin/env bash
# local-kms reports the same disabled key with two different errors.
#
# AWS KMS documents DisabledException for Encrypt and for Decrypt. local-kms (commit 2a5e92d09ab6)
# answers that to Encrypt, but AccessDeniedException to Decrypt. So a test against it sees a problem
# of permissions where AWS would report the state of the key.
set -euo pipefail
folder=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null || true; rm -rf "$folder"' EXIT
GOBIN=$folder go install github.com/nsmithuk/local-kms@v0.0.0-20260228092603-2a5e92d09ab6
port=$((20000 + RANDOM % 10000))
PORT=$port KMS_DATA_PATH=$folder/data "$folder/local-kms" >/dev/null 2>&1 &

call() {
  curl -s --retry 5 --retry-connrefused "http://127.0.0.1:$port/" -d "$2" \
    -H 'Content-Type: application/x-amz-json-1.1' -H "X-Amz-Target: TrentService.$1"
}
field() { sed -E "s/.*\"$1\": ?\"([^\"]*)\".*/\1/"; }

key=$(call CreateKey '{}' | field KeyId)
plain="{\"KeyId\":\"$key\",\"Plaintext\":\"aGVsbG8=\"}"
sealed=$(call Encrypt "$plain" | field CiphertextBlob)
call DisableKey "{\"KeyId\":\"$key\"}" >/dev/null
encrypt=$(call Encrypt "$plain" | field __type)
decrypt=$(call Decrypt "{\"CiphertextBlob\":\"$sealed\"}" | field __type)
echo "local-kms 2a5e92d09ab6, disabled key: Encrypt $encrypt, Decrypt $decrypt"
[ "$encrypt $decrypt" = 'DisabledException AccessDeniedException' ]
