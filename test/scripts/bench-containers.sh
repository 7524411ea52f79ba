#!/usr/bin/env bash
# Measures how soon a task starts in a squashfs image: with Rowel, with Apptainer, and after unsquashfs, which is what
# pyxis does. All run as steps of one job, in turns. Run it as an ordinary user; docs/benchmarks.md has the figures.
#
#   IMAGE      a squashfs with /bin/sh (default: a synthetic one of 2 GB and 50,000 files; requires busybox-static)
#   PYTHON     the path of a Python with torch in the image (default: do not measure "import torch")
#   APPTAINER  the path of that program (default: the one in PATH, if any)
#   ROUNDS     default 5
set -euo pipefail
export LC_ALL=C
rowel=$(realpath "${ROWEL:-bin/rowel}")

synthetic() {
	mkdir -p root/bin root/etc root/tmp root/proc root/sys root/dev root/files/{1..100}
	cp "$(command -v busybox)" root/bin/sh
	for dir in root/files/*; do
		head -c $((500 * 44000)) /dev/urandom | split -b 44000 -a 3 - "$dir/"
	done
	mksquashfs root image.sqsh -all-root -comp lzo -noD -noF -quiet -no-progress # enroot does not compress data either
	rm -r root
}

if [[ -z ${SLURM_JOB_ID:-} ]]; then
	script=$(realpath "$0") image=${IMAGE:+$(realpath "$IMAGE")} work=$(mktemp -d)
	trap 'rm -rf "$work"' EXIT
	cd "$work"
	[[ -n $image ]] || synthetic
	IMAGE=${image:-$work/image.sqsh} ROWEL=$rowel "$rowel" dev --port 0 -- "$script"
	exit
fi

srun() { "$rowel" run --cpu-bind=none "$@"; }

# measure NAME COMMAND...: records the microseconds until the command prints "up".
measure() {
	local name=$1 start=${EPOCHREALTIME/./} line
	shift
	"$@" | {
		read -r line && [[ $line == up ]]
		echo $((${EPOCHREALTIME/./} - start)) >>"times/$name"
	}
}

# whole COMMAND...: prints "up" when the command has ended.
whole() { "$@" >/dev/null && echo up; }

apptainer=${APPTAINER:-$(command -v apptainer || true)}
in_apptainer() { PATH=$(dirname "$apptainer"):$PATH srun "$apptainer" --silent exec --userns "$IMAGE" "$@"; }
torch=("${PYTHON:-}" -c 'import torch; print("up", flush=True)')

mkdir times
echo "image: $(stat -Lc %s "$IMAGE") bytes, $(unsquashfs -ll "$IMAGE" | grep -c '^-') files"
cat "$IMAGE" >/dev/null # all read it from the page cache
srun --container-image "$IMAGE" --container-name bench /bin/sh -c :
for _ in $(seq "${ROUNDS:-5}"); do
	measure "first task: Rowel" srun --container-image "$IMAGE" /bin/sh -c 'echo up'
	[[ -z $apptainer ]] || measure "first task: Apptainer" in_apptainer /bin/sh -c 'echo up'
	if [[ -n ${PYTHON:-} ]]; then
		measure "import torch: Rowel" srun --container-image "$IMAGE" "${torch[@]}"
		[[ -z $apptainer ]] || measure "import torch: Apptainer" in_apptainer "${torch[@]}"
	fi
	for _ in {1..20}; do
		measure "whole step: plain" whole srun /bin/sh -c :
		measure "whole step: named container" whole srun --container-name bench /bin/sh -c :
	done
	measure "unsquashfs" whole srun unsquashfs -no-progress -d root "$IMAGE"
	[[ -z ${PYTHON:-} ]] || measure "import torch: unpacked, without unsquashfs" srun --container-image ./root "${torch[@]}"
	chmod -R u+w root
	rm -r root
done
echo "load average: $(cut -d' ' -f1-3 /proc/loadavg); medians, minima and maxima in ms:"
for file in times/*; do
	sort -n "$file" | awk -v name="${file#times/}" '{ t[NR] = $1 / 1000 }
		END { printf "%-44s %9.1f %9.1f %9.1f\n", name, t[int((NR + 1) / 2)], t[1], t[NR] }'
done
