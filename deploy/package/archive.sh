#!/usr/bin/env bash
# archive.sh DEB TARGET TIME: writes the files that a Debian package has below /usr to TARGET, which ends in .tar.gz.
# They are in a directory of the archive's name. Their time is TIME, in seconds since 1970.
set -euo pipefail
name=$(basename "$2" .tar.gz)
unpacked=$(mktemp -d)
trap 'rm -rf "$unpacked"' EXIT

ar p "$1" data.tar.gz | tar --extract --gzip --directory "$unpacked"
mv "$unpacked/usr" "$unpacked/$name"
tar --create --directory "$unpacked" --sort=name --mtime="@$3" --owner=0 --group=0 --numeric-owner --mode=u=rwX,go=rX "$name" |
	gzip --no-name >"$2"
