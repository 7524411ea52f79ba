# shellcheck shell=bash
# The functions that every test script can use.

# eventually COMMAND...: repeats the command until it succeeds, for a minute.
eventually() {
	local end=$((SECONDS + 60))
	until "$@"; do
		((SECONDS < end)) || { echo "timed out: $*"; return 1; }
		sleep 0.1
	done
}

ended() { [[ -z $(squeue -h -t PD,R,CG -j "$1" -o %i) ]]; }

# over JOB,...: waits for the jobs to end.
over() { eventually ended "$1"; }

# appears FILE: waits for the file.
appears() { eventually test -e "$1"; }

# job OPTION...: runs standard input as a batch script, then copies its output and errors.
job() {
	local id
	id=$({ echo '#!/bin/bash'; cat; } | sbatch --parsable -o out -e err "$@") || return
	over "$id"
	cat out
	cat err >&2
}

# as_nobody COMMAND...: runs a command as an ordinary user, whose home is the current directory.
as_nobody() { USER=nobody LOGNAME=nobody HOME=$PWD setpriv --reuid=nobody --regid="$(id -g nobody)" --clear-groups "$@"; }

# users_job OPTION...: is job for that user. The script can use these functions.
users_job() {
	cat <(echo '#!/bin/bash') "$TESTDATA/prelude.sh" - | as_nobody sbatch --wait -o out -e err "$@" >&2
	cat out
	cat err >&2
}
