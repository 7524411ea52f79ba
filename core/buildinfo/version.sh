#!/bin/sh
# Prints the version of this source tree for make, which needs it before anything is compiled. It equals that of
# buildinfo.Version after a plain `go build`.
set -eu
cd "$(dirname "$0")"
number=$(cat version.txt)
commit=$(grep -x '[0-9a-f]*' archive.txt || true)
changes=
if [ -z "$commit" ] && [ -e ../../.git ]; then
	# Without git, or in a clone that it does not trust, the commit stays unknown.
	commit=$(git rev-parse --quiet --verify HEAD 2>/dev/null || true)
	changes=$(git --no-optional-locks status --porcelain 2>/dev/null || true)
fi

if [ -z "$commit" ]; then
	echo "$number"
elif [ -n "$changes" ]; then
	printf '%s+%.8s.dirty\n' "$number" "$commit"
elif [ "$number" != "${number%-dev}" ]; then
	printf '%s+%.8s\n' "$number" "$commit"
else
	echo "$number"
fi
