#!/bin/sh
# A stand-in for nvidia-smi, with the two GPUs of libcuda.c. It is installed in that library's directory.
state=$(dirname "$0") uuid=GPU-00000000-0000-0000-0000-00000000000

# processes prints "PID GPU MIB BUSY_UNTIL" for each process that still has the lock of its file.
processes() {
	for file in "$state"/processes/*; do
		if [ -s "$file" ] && ! flock --shared --nonblock "$file" true; then
			echo "${file##*/} $(cat "$file")"
		fi
	done
}

case "$*" in
-L) printf 'GPU %s: NVIDIA A100 (UUID: %s)\n' 0 "${uuid}0" 1 "${uuid}1" ;;
'topo -m') printf '\tGPU0\tGPU1\nGPU0\t X \tSYS\nGPU1\tSYS\t X \n' ;;
'nvlink -s') ;;
'--query-compute-apps=pid --format=csv,noheader') processes | cut -d' ' -f1 ;;
'-q -x')
	processes | awk -v uuid=$uuid -v now="$(date +%s)" '
		{
			used[$2] += $3
			if ($4 >= now) percent[$2] = 100
			list[$2] = list[$2] "<process_info><pid>" $1 "</pid><used_memory>" $3 " MiB</used_memory></process_info>"
		}
		END {
			print "<?xml version=\"1.0\" ?>\n<nvidia_smi_log><attached_gpus>2</attached_gpus>"
			for (i = 0; i < 2; i++) {
				printf "<gpu id=\"00000000:D%d:00.0\"><uuid>%s%d</uuid>\n", 8 + i, uuid, i
				printf "<fb_memory_usage><used>%d MiB</used></fb_memory_usage>\n", used[i]
				printf "<utilization><gpu_util>%d %%</gpu_util></utilization>\n", percent[i]
				printf "<processes>%s</processes></gpu>\n", list[i]
			}
			print "</nvidia_smi_log>"
		}'
	;;
*) echo "unknown option: $*" >&2 && exit 2 ;;
esac
