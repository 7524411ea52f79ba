#!/bin/sh
# version.sh VERSION TIME: converts Rowel's version to one that dpkg and rpm accept and sort alike. TIME is the
# commit's, in seconds since 1970.
#   1.2.0 -> 1.2.0
#   1.2.0-dev+0123abcd -> 1.2.0~dev20260131120000.0123abcd, before 1.2.0, and by TIME among its like
# With `make VERSION=...` it can also be the output of `git describe`.
#   v1.2.0-rc1 -> 1.2.0~rc1, before 1.2.0
#   v1.2.0-7-gabc1234 -> 1.2.0+git7.abc1234, after it
#   abc1234 -> 0~git20260131120000.abc1234, before every release
set -eu
stamp=$(date -u -d "@$2" +%Y%m%d%H%M%S)
version=$(printf '%s\n' "${1#v}" | sed -E -e "s/-dev\$/-dev$stamp/" -e "s/-dev\\+/-dev$stamp./" -e '
	s/-([0-9]+)-g([0-9a-f]+(-dirty)?)$/+git\1.\2/
	/^[0-9]+\./ {
		/\+git/! s/-dirty$/+git0.dirty/
		s/^([0-9.]+)-/\1~/
	}
	s/[^0-9A-Za-z.+~]/./g')
if printf '%s\n' "${1#v}" | grep -Eq '^[0-9]+\.'; then
	echo "$version"
else
	echo "0~git$stamp.$version"
fi
