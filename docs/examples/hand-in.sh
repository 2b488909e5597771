#!/bin/sh
# Hands one file in over the JSON API, and prints its certificate. It needs curl, jq and OpenSSL 3. Run it again after a break: it goes on.
#
#   hand-in.sh https://archive.example:7443 CREDENTIAL-DIR TITLE FILE > certificate.txt
set -eu
node=$1 credential=$2 title=$3 file=$4
tmp=$(mktemp -d)
trap 'rm -r "$tmp"' EXIT

api() {
	path=$1
	shift
	curl -sS --fail-with-body --cert "$credential/client.crt" --key "$credential/client.key" "$@" "$node/api/v1/$path" >"$tmp/answer" ||
		{ cat "$tmp/answer" >&2 && exit 1; }
}
answer() { jq -r "$1" "$tmp/answer"; }
digest() { openssl dgst "-$1" -r <"$2" | cut -d' ' -f1; }

# Describe and sign: docs/formats/submission.md.
api Accounts/Me
jq -c --arg title "$title" --arg path "$(basename "$file")" --argjson size "$(wc -c <"$file")" \
	--arg sha256 "sha256:$(digest sha256 "$file")" --arg sm3 "sm3:$(digest sm3 "$file")" '{
	format: "dengbei-submission/1", registrant: "\(.code)/\(.account)", authority: .code, batch: "", note: "", class: "", corrects: "",
	records: [{$title, opening: "", secrecy: "GK", metadata: [], files: [{$path, $size, $sha256, $sm3}]}]}' "$tmp/answer" >"$tmp/description"
id=$(digest sha256 "$tmp/description")
printf 'dengbei/submission/v1\n%s\n' "$id" >"$tmp/statement"
signature=$(openssl pkeyutl -sign -rawin -inkey "$credential/signing.key" -in "$tmp/statement" | openssl base64 -A)

# Announce it, and send what is lacking.
bytes='Content-Type: application/octet-stream'
api uploads -H "$bytes" -H "Dengbei-Signature: $signature" --data-binary "@$tmp/description"
api "uploads/$id"
offset=$(answer '.lacking.files[0].offset // empty')
if [ -n "$offset" ]; then
	tail -c "+$((offset + 1))" "$file" | api "uploads/$id/0/0" -X PATCH -H "$bytes" -H "Upload-Offset: $offset" -T -
fi

# Wait for the authority's decision.
api "Submissions/Watch?id=$id&until=published"
api "Records/Certificate?number=$id"
answer .certificate | openssl base64 -d -A
