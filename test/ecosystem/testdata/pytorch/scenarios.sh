# shellcheck shell=bash
# The scenarios of TestPyTorch. HOME is the cluster's directory.

checked() { rowel node show "$1" | grep -q Verdict=fit; }
all_idle() { [[ $(sinfo -h -t idle -o %D) == 5 ]]; }

# The check runs too seldom to find a fault by itself.
activate_plugins() {
	local node
	{
		rowel plugin install "$HOME/command.wasm"
		rowel plugin install "$HOME/heal.wasm"
		rowel plugin activate command --grant command:gpus --interval 1h --recover-after 1
		rowel plugin activate heal --grant=action:{drain,resume,reboot,requeue,check,blame}
	} >&2
	for node in n{0..4}; do eventually checked "$node"; done
}

# train FAULT: submits the job, and sets id.
train() {
	id=$(
		sbatch --parsable -N4 --ntasks-per-node=1 --gres=gpu:4 -t10 --requeue=expedite --open-mode=append -o out <<-END
			#!/bin/bash
			export MASTER_ADDR=\$SLURMD_NODENAME MASTER_PORT=29500 OMP_NUM_THREADS=1
			srun --kill-on-bad-exit "$PYTHON" "$TESTDATA/pytorch/train.py" $1
		END
	)
}

attempts() { sacct -nPXD -j "$id" -o State,NodeList,FailedNode; }
recorded() { attempts | tail -n 1 | grep -q '^COMPLETED\|^FAILED'; }

# finish waits for the job's end, and prints its attempts and their progress.
finish() {
	rowel wait "$id" >&2
	eventually recorded
	attempts
	grep '^start at\|^the weights' out
	rowel explain "$id" | tee explanation >&2
}

# stuck waits until a rank has stopped, which takes as long as starting Python does, and the others wait for it.
stuck() {
	until [[ -e stuck ]] || ended "$id"; do sleep 0.5; done
	eventually grep -q '^step 12' out
}

# lost_to CAUSE prints the report's entry.
lost_to() {
	rowel report --json | jq -r --arg cause "$1" \
		'.node_failures[] | select(.cause == $cause and .gpu_seconds > 0) | "\(.node) \(.cause): GPU time lost"'
}

code_has_a_bug() {
	train bug
	finish
	grep -o '^First failure: .* code [0-9]*\|mat1 and mat2 shapes cannot be multiplied' explanation
	eventually all_idle && echo 5 idle
}

names_a_node() { rowel explain "$id" >explanation && grep -q '^Node n2 differs' explanation && grep -q '^n3 ' explanation; }

rank_hangs() {
	train hang
	stuck
	eventually names_a_node
	cat explanation >&2
	grep -o '^Node .* differs from the others\|^Its last output was\|step 12$' explanation
	grep -o '^n[0-9] ' explanation | xargs
	scontrol requeue "$id"
	finish
}

rank_dies_on_a_faulty_node() {
	train gpu
	finish
	grep -o 'Xid 79\|task 2 of .* signal [0-9]*' explanation
	lost_to command
	rm "$HOME/n2.tmp/fault"
	rowel plugin activate command --interval 2h >&2 # a changed check runs at once
	eventually all_idle
}

# power_off NODE kills the processes of a node's UTS namespace. They are stopped first, so that none reports another's end.
power_off() {
	local namespace process processes=()
	namespace=$(readlink "/proc/$(<"$HOME/$1.pid")/ns/uts")
	[[ -n $namespace && $namespace != "$(readlink /proc/self/ns/uts)" ]] || return
	for process in /proc/[0-9]*; do
		[[ $(readlink "$process/ns/uts") != "$namespace" ]] || processes+=("${process#/proc/}")
	done
	kill -STOP "${processes[@]}"
	kill -KILL "${processes[@]}"
}

node_dies() {
	train hang
	stuck
	power_off n2
	finish
	lost_to down
}
