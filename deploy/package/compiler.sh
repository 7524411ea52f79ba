#!/usr/bin/env bash
# compiler.sh ARCH: prints the path of a C compiler that links for amd64 or arm64 against glibc 2.28, which is RHEL 8's.
# It installs the compiler from conda-forge once.
set -euo pipefail

gcc=14.3.0 glibc=2.28
case ${1:-} in
amd64) platform=64 target=x86_64 ;;
arm64) platform=aarch64 target=aarch64 ;;
*) echo "unsupported architecture '${1:-}': use amd64 or arm64" >&2 && exit 64 ;;
esac

prefix=${XDG_CACHE_HOME:-$HOME/.cache}/rowel-ci/gcc-$gcc-glibc-$glibc-$1
if [[ ! -e $prefix/installed ]]; then
	if ! command -v micromamba >/dev/null; then
		echo "micromamba is not on PATH: install it (https://mamba.readthedocs.io) to get gcc $gcc with glibc $glibc from conda-forge," \
			"or run 'make deb' or 'make rpm' for a package that needs this machine's glibc" >&2
		exit 1
	fi
	micromamba create -q -y -p "$prefix" --override-channels -c conda-forge \
		"gcc_impl_linux-$platform=$gcc" "sysroot_linux-$platform=$glibc" >&2
	rm -f "$prefix"/lib/gcc/*/*/specs # it adds an RPATH into the prefix
	touch "$prefix/installed"
fi
echo "$prefix/bin/$target-conda-linux-gnu-gcc"
