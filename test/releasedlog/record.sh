#!/usr/bin/env bash
# record.sh RELEASE COMMIT: records the long logs of a release in core/state/testdata/logs, with that release's code.
set -euo pipefail
release=${1:?usage: record.sh RELEASE COMMIT} commit=${2:?usage: record.sh RELEASE COMMIT}
cd "$(dirname "$0")/../.."
logs=$PWD/core/state/testdata/logs

tree=$(mktemp -d)
trap 'rm -rf "$tree"' EXIT
git archive "$commit" go.mod go.sum core sdk | tar -x -C "$tree"
mkdir "$tree/test"
cp -r test/releasedlog "$tree/test"
cd "$tree"
go run -trimpath ./test/releasedlog/recorder "$logs/$release"
