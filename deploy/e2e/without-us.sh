#!/bin/sh
# Restores a backup as the README.txt beside it says: with stock restic and the usual Unix tools, and nothing of dengbei.
#
#   without-us.sh PASSWORD-FILE TARGET DIR…
#
# DIR is a repository as a holder has it, or each carrier of one. The commands are those of the sheet, word for word.
set -eu
fail() { echo "without-us.sh: $*" >&2; exit 1; }

command -v dengbei >/dev/null 2>&1 && fail "dengbei is on PATH: this is to show that it is not needed"
export RESTIC_PASSWORD_FILE="$1"
sheet="$3/README.txt" COPY="$2/copy" TARGET="$2/restored"
shift 2

# follow runs the sheet's first command that has $1 in it. Its words in capitals are the variables of this script.
follow() {
	line=$(sed -n 's/^ \{8\}//p' "$sheet" | grep -F -- "$1" | head -n 1 | sed -E 's/\b(COPY|SOURCE|CARRIER|REPOSITORY|TARGET|ID|SUBMISSION)\b/"$\1"/g')
	[ -n "$line" ] || fail "the sheet has no command for: $1"
	eval "$line" || fail "failed: $line"
}

for dir; do
	if [ -f "$dir/carrier.json" ]; then
		(cd "$dir" && sha256sum --quiet -c manifest-sha256.txt)
		CARRIER=$dir REPOSITORY=$(sed -n 's/^  "repository": "\(.*\)",$/\1/p' "$dir/carrier.json")
		follow 'cp -Rf CARRIER'
	else
		SOURCE=$dir
		follow 'cp -Rf SOURCE'
	fi
done

follow 'find data index'
follow 'check --read-data' >/dev/null
snapshots=$(follow '--no-lock snapshots' | sed -n 's/^\([0-9a-f]\{8\}\) .*/\1/p')
[ -n "$snapshots" ] || fail "there are no snapshots"
for ID in $snapshots; do follow ' restore ' >/dev/null; done

bags=0
for bag in "$TARGET"/records/*/*; do
	SUBMISSION=${bag#"$TARGET"/records/}
	follow '%25'
	bags=$((bags + 1))
done
echo "$bags records"
