#!/bin/sh
# version.sh VERSION TIME: converts the output of `git describe` to a version that dpkg and rpm accept and sort alike.
#   v1.2.0-rc1 -> 1.2.0~rc1, before 1.2.0
#   v1.2.0-7-gabc1234 -> 1.2.0+git7.abc1234, after it
#   abc1234 -> 0~git20260131120000.abc1234, by TIME, the commit's in seconds since 1970
set -eu
version=$(printf '%s\n' "${1#v}" | sed -E '
	s/-([0-9]+)-g([0-9a-f]+(-dirty)?)$/+git\1.\2/
	/^[0-9]+\./ {
		/\+git/! s/-dirty$/+git0.dirty/
		s/^([0-9.]+)-/\1~/
	}
	s/[^0-9A-Za-z.+~]/./g')
if printf '%s\n' "${1#v}" | grep -Eq '^[0-9]+\.'; then
	echo "$version"
else
	echo "0~git$(date -u -d "@$2" +%Y%m%d%H%M%S).$version"
fi
