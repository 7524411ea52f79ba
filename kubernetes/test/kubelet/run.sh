#!/usr/bin/env bash
# run.sh IMAGE [GO TEST FLAGS...]: builds the disk of a QEMU guest that holds a kubelet and the image, then runs this
# directory's test. `make test-kubelet` calls it from the repository's root. Requires Debian 12 on amd64, root and
# micromamba. The guest's packages are unpacked into the tools directory, and never installed on this machine.
set -euo pipefail
# shellcheck source=test/scripts/tools.sh
. test/scripts/tools.sh

image=$1
here=kubernetes/test/kubelet
kubernetes=1.34.3
conda=$tools/kubelet-$kubernetes
packages=(
	busybox-static containerd runc containernetworking-plugins iptables mount
	libblkid1 libc6 libip4tc2 libip6tc2 libmnl0 libmount1 libnetfilter-conntrack3 libnfnetlink0 libpcre2-8-0 libseccomp2
	libselinux1 libsmartcols1 libxtables12
)
system=$tools/kubelet-guest-$(cksum <<<"$kubernetes ${packages[*]}" | cut -d' ' -f1)

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# link_busybox ROOT adds the commands that no other package provides.
link_busybox() {
	local applet
	for applet in $("$1/bin/busybox" --list); do
		[[ -e $1/bin/$applet ]] || ln -s busybox "$1/bin/$applet"
	done
}

# Debian's cloud kernel has NVMe and ext4 built in, so it boots without an initramfs.
unpack_system() {
	local kernel package
	apt-get update -q
	kernel=$(apt-cache depends linux-image-cloud-amd64 | awk '$1 == "Depends:" { print $2; exit }')
	(cd "$work" && apt-get download -q "$kernel" "${packages[@]}")
	rm -rf "$system"
	for package in "$work"/*.deb; do
		dpkg -x "$package" "$system"
	done
	cp "$conda"/bin/{kubelet,kube-proxy} "$system/usr/bin/"
	link_busybox "$system"
	for package in {iptables,ip6tables}{,-save,-restore}; do
		ln -s xtables-legacy-multi "$system/usr/sbin/$package"
	done
	ln -s ../bin/busybox "$system/sbin/modprobe"
	"$system/bin/busybox" depmod -b "$system" "${kernel#linux-image-}"
	touch "$system/installed"
}

# The image "shell" is the pause image, the image of job pods, and the base of the agent's image.
export_images() {
	local shell=$work/shell name
	mkdir -p "$shell"/{bin,lib/x86_64-linux-gnu,run,tmp} "$1"
	chmod 1777 "$shell/tmp"
	cp "$system/bin/busybox" "$shell/bin/"
	link_busybox "$shell"
	cp -a "$system/lib64" "$shell/"
	cp "$system"/lib/x86_64-linux-gnu/{ld-linux-x86-64.so.2,libc.so.6,libresolv.so.2} "$shell/lib/x86_64-linux-gnu/"
	buildah build -q --timestamp 0 --file $here/testdata/shell.Containerfile --tag rowel-test-shell "$shell"
	buildah build -q --timestamp 0 --build-arg BASE=localhost/rowel-test-shell --file deploy/agent.Containerfile \
		--tag rowel-test-agent .
	buildah push -q "$image" "docker-archive:$1/rowel.tar:localhost/rowel:test"
	for name in shell agent; do
		buildah push -q rowel-test-$name "docker-archive:$1/$name.tar:localhost/$name:test"
	done
	buildah rmi rowel-test-agent rowel-test-shell >/dev/null
}

# Each volume starts with the compiled embedded policy, because compiling it takes minutes under emulation.
create_volumes() {
	local n
	bin/static/rowel dev --port 0 --data "$work/dev" --wasm -- true
	for n in 0 1 2 3; do
		mkdir -p "$1/data-$n"
		cp -r "$work/dev/cache" "$1/data-$n/"
	done
	install -d -o 1000 -g 1000 "$1/home/ann"
}

install_debian qemu-system-x86_64=qemu-system-x86 mkfs.ext4=e2fsprogs ip=iproute2 unshare=util-linux
if [[ ! -e $conda/installed ]]; then
	micromamba create -q -y -p "$conda" --override-channels -c conda-forge \
		kubernetes-{server,node,client}=$kubernetes etcd=3.4 coredns
	touch "$conda/installed"
fi
[[ -e $system/installed ]] || unpack_system

cp -a "$system" "$work/root"
cp -r $here/testdata/guest "$work/root/guest"
mkdir -p "$work"/root/{dev,proc,run,sys,tmp,var/log}
export_images "$work/root/images"
create_volumes "$work/root/volumes"
mkfs.ext4 -q -O ^has_journal -d "$work/root" "$work/disk" 8G
cp "$system"/boot/vmlinuz-* "$work/kernel"

# The control plane and QEMU get their own network, and end with the test.
KUBEBUILDER_ASSETS=$conda/bin ROWEL_TEST_GUEST=$work go -C $here test -tags kubelet -count=1 -vet=off -v -timeout 60m \
	-exec 'unshare --net --pid --mount-proc --kill-child' "${@:2}" .
