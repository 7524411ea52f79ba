# shellcheck shell=bash
# .ci/run sources this file. It installs what the stages require, and exports the variables that locate it.

# shellcheck source=test/scripts/tools.sh
. test/scripts/tools.sh

# The tests start their own PostgreSQL and PgBouncer.
install_debian curl=curl git=git make=make mkfs.ext4=e2fsprogs mount=mount clang=clang wasm-ld=lld npm=npm chromium=chromium \
	systemd-analyze=systemd runc=runc crun=crun shellcheck=shellcheck '/usr/lib/postgresql/*/bin/initdb=postgresql' \
	/usr/sbin/pgbouncer=pgbouncer /usr/include/wasm32-wasi/stdlib.h={wasi-libc,libclang-rt-dev-wasm32}
install_debian mksquashfs=squashfs-tools squashfuse=squashfuse fuse-overlayfs=fuse-overlayfs busybox-static mandoc=mandoc
install_debian dnsmasq=dnsmasq-base qemu-aarch64=qemu-user qemu-x86_64=qemu-user
install_basic_tools
install_slurm

# promtool alone, because its package would start a Prometheus.
PATH=$PATH:$tools/usr/bin
if ! command -v promtool >/dev/null; then
	(cd "$tools" && apt-get update -q && apt-get download -q prometheus && dpkg -x prometheus_*.deb . && rm prometheus_*.deb)
fi

# The same for docker-registry. Its test starts it on loopback.
if ! command -v docker-registry >/dev/null; then
	(cd "$tools" && apt-get update -q && apt-get download -q docker-registry && dpkg -x docker-registry_*.deb . && rm docker-registry_*.deb)
fi

# SSSD and OpenLDAP's server, whose packages would start them and change PAM and nsswitch.conf. Their test lays this
# directory over /usr in its own mount namespace.
export ROWEL_TEST_SSSD=$tools/sssd
if [[ ! -e $ROWEL_TEST_SSSD/unpacked ]]; then
	mkdir -p "$ROWEL_TEST_SSSD/archives/partial"
	apt-get update -q
	apt-get install -q -y --download-only --reinstall --no-install-recommends -o APT::Sandbox::User=root \
		-o Dir::Cache::archives="$ROWEL_TEST_SSSD/archives" slapd sssd-ldap libnss-sss
	for package in "$ROWEL_TEST_SSSD"/archives/*.deb; do dpkg -x "$package" "$ROWEL_TEST_SSSD"; done
	[[ ! -d $ROWEL_TEST_SSSD/lib ]] || cp -a "$ROWEL_TEST_SSSD/lib" "$ROWEL_TEST_SSSD/usr"
	rm -r "$ROWEL_TEST_SSSD/archives" && touch "$ROWEL_TEST_SSSD/unpacked"
fi

if [[ -z ${KUBEBUILDER_ASSETS:-} ]]; then
	kubernetes=1.34.3
	export KUBEBUILDER_ASSETS=$tools/kubernetes-$kubernetes/bin
	if ! ls "$KUBEBUILDER_ASSETS"/{etcd,kube-{apiserver,scheduler,controller-manager},kubectl} &>/dev/null; then
		command -v micromamba >/dev/null ||
			fail "install micromamba, or set KUBEBUILDER_ASSETS to a directory with etcd, the control plane's programs and kubectl"
		micromamba create -q -y -p "${KUBEBUILDER_ASSETS%/bin}" --override-channels -c conda-forge \
			"kubernetes-server=$kubernetes" "kubernetes-client=$kubernetes" etcd=3.4
	fi
fi

rust=1.90.0
PATH=$tools/rust-$rust/bin:$PATH
export RUST_TARGET_DIR=$tools/rust-target
if [[ ! -d $tools/rust-$rust/lib/rustlib/wasm32-unknown-unknown ]]; then
	command -v micromamba >/dev/null || fail "install micromamba, which provides the Rust toolchain"
	micromamba create -q -y -p "$tools/rust-$rust" --override-channels -c conda-forge \
		"rust=$rust" "rust-std-wasm32-unknown-unknown=$rust"
fi

# Compiling buf would take a hundred times as long as running it.
buf=1.66.0
export RUN_BUF=$tools/buf-$buf/bin/buf
[[ -x $RUN_BUF ]] || micromamba create -q -y -p "$tools/buf-$buf" --override-channels -c conda-forge "buf=$buf"

ruff=0.16.9
[[ -x $tools/ruff-$ruff/bin/ruff ]] || micromamba create -q -y -p "$tools/ruff-$ruff" --override-channels -c conda-forge "ruff=$ruff"
PATH=$PATH:$tools/ruff-$ruff/bin

npm ci --prefix sdk/assemblyscript --no-fund --no-audit --prefer-offline
npm ci --prefix test/testdata/browser --no-fund --no-audit --prefer-offline
