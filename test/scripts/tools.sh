#!/usr/bin/env bash
# tools.sh COMMAND...: installs every tool that test/ecosystem runs, then runs the command with the variables that
# locate them. .ci/run sources this file and installs only the basic ones. Requires Debian, root and micromamba.
set -euo pipefail

tools=${XDG_CACHE_HOME:-$HOME/.cache}/rowel-ci
mkdir -p "$tools"

# install_debian NEED...: installs what is missing. A need is PROGRAM=PACKAGE, /PATTERN=PACKAGE or PACKAGE.
install_debian() {
	local need missing=()
	for need; do
		case $need in
		/*) compgen -G "${need%=*}" >/dev/null ;;
		*=*) command -v "${need%=*}" >/dev/null ;;
		*) [[ $(dpkg-query -W -f '${db:Status-Status}' "$need" 2>/dev/null) == installed ]] ;;
		esac || missing+=("${need#*=}")
	done
	if ((${#missing[@]})); then
		apt-get update -q
		DEBIAN_FRONTEND=noninteractive apt-get install -q -y --no-install-recommends "${missing[@]}"
	fi
}

# install_python VARIABLE PACKAGE=VERSION...: unless the variable is set, exports in it a Python with these packages.
install_python() {
	local variable=$1 name="${*:2}"
	[[ -z ${!variable:-} ]] || return 0
	local prefix=$tools/${name//[ =*]/-}
	if [[ ! -e $prefix/installed ]]; then # an interrupted installation may already have bin/python
		if ! command -v micromamba >/dev/null; then
			echo "install micromamba, or set $variable to a Python with $name" >&2
			return 1
		fi
		micromamba create -q -y -p "$prefix" --override-channels -c conda-forge python=3.12 "${@:2}"
		touch "$prefix/installed"
	fi
	export "$variable=$prefix/bin/python"
}

# install_sshd unpacks OpenSSH's server. Installing its package would start it, and change PAM and the accounts.
install_sshd() {
	install_debian ssh=openssh-client libwrap0
	PATH=$PATH:$tools/openssh/usr/sbin
	command -v sshd >/dev/null ||
		(cd "$tools" && apt-get update -q && apt-get download -q openssh-server &&
			dpkg -x openssh-server_*.deb openssh && rm openssh-server_*.deb)
}

# install_qemu puts QEMU's user mode on PATH. Debian 12's lacks PR_SET_CHILD_SUBREAPER, which shims need.
install_qemu() {
	local version=10.2.2
	local prefix=$tools/qemu-$version
	[[ -x $prefix/bin/qemu-execve-aarch64 ]] ||
		micromamba create -q -y -p "$prefix" --override-channels -c conda-forge "qemu-execve-aarch64=$version"
	PATH=$prefix/bin:$PATH
}

# install_apptainer puts conda-forge's Apptainer on PATH.
install_apptainer() {
	local version=1.4.5
	local prefix=$tools/apptainer-$version
	install_debian busybox=busybox-static
	[[ -x $prefix/bin/apptainer ]] ||
		micromamba create -q -y -p "$prefix" --override-channels -c conda-forge "apptainer=$version"
	PATH=$PATH:$prefix/bin
}

# debian_13_source prints the line of sources.list for Debian 13, from the mirror that this machine uses.
debian_13_source() {
	local mirror
	apt-get update -q >&2
	# shellcheck disable=SC2016 # apt's own variable
	mirror=$(apt-get indextargets --format '$(REPO_URI)' | grep -v security | sort -u | sed -n 1p)
	echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror trixie main"
}

# install_slurm unpacks Slurm 24.11 from Debian 13, with the libraries that it needs, and exports the directory. Tests lay
# that over /usr in their own mount namespaces. None of the installed packages starts a service on the network.
install_slurm() {
	install_debian munged=munge mariadbd=mariadb-server-core mariadb=mariadb-client-core ip=iproute2 jq=jq
	export ROWEL_TEST_SLURM=$tools/slurm-24.11
	[[ ! -e $ROWEL_TEST_SLURM/unpacked ]] || return 0
	local work=$ROWEL_TEST_SLURM/apt package
	mkdir -p "$work"/{lists,archives}/partial && touch "$work/status"
	debian_13_source >"$work/sources.list"
	local apt=(apt-get -qq -o Dir::Etc::sourcelist="$work/sources.list" -o Dir::Etc::sourceparts=- -o Dir::Cache="$work"
		-o Dir::State::lists="$work/lists" -o Dir::State::status="$work/status" -o APT::Sandbox::User=root)
	"${apt[@]}" update
	"${apt[@]}" install -d -y --no-install-recommends slurmctld slurmd slurmdbd slurm-client slurm-wlm-mysql-plugin libslurm-dev libpmix2t64
	for package in "$work"/archives/{slurm,zlib,lib{slurm,pmix,c6_,mariadb,readline,tinfo,ssl3,munge,lz4,hwloc,numa,zstd,pam0g,audit1,cap,udev,dbus,systemd0}}*.deb; do
		dpkg -x "$package" "$ROWEL_TEST_SLURM"
	done
	for package in "$ROWEL_TEST_SLURM"/usr/sbin/*-wlm; do ln -sf "${package##*/}" "${package%-wlm}"; done # Debian's alternatives
	rm -r "$work" && touch "$ROWEL_TEST_SLURM/unpacked"
}

# install_basic_tools installs what `make test-all` uses of the ecosystem.
install_basic_tools() {
	# gcc alone has no C headers when recommended packages are left out.
	install_debian gcc=gcc libc6-dev ip=iproute2 python3=python3 pkg-config=pkgconf mpirun.openmpi=openmpi-bin \
		mpiexec.mpich=mpich snakemake=snakemake jq=jq libopenmpi-dev libmpich-dev libpmix-dev libpmi2-0-dev \
		tmux=tmux Xvfb=xvfb xauth=xauth xdpyinfo=x11-utils crun=crun
	install_python ROWEL_TEST_PYTHON submitit=1.5.4
	install_sshd
}

if [[ ${BASH_SOURCE[0]} == "$0" ]]; then
	if ((EUID != 0)); then
		echo "$0: requires root, to install packages and create namespaces" >&2
		exit 1
	fi
	install_basic_tools
	install_debian toil-cwl-runner=toil
	install_python ROWEL_TEST_PYTHON_POOLS dask-jobqueue=0.9.0 parsl=2026.4.20 ipyparallel=9.2.0
	install_python ROWEL_TEST_PYTHON_AIIDA aiida-core=2.7.2
	install_python ROWEL_TEST_PYTHON_JAX jax=0.10.2 'jaxlib=0.10.2=cpu*'
	install_python ROWEL_TEST_PYTHON_RAY ray-core=2.52.1
	install_python ROWEL_TEST_PYTHON_TORCH 'pytorch=2.10.0=cpu_generic*'
	install_apptainer
	exec "$@"
fi
