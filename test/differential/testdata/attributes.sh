# shellcheck shell=bash
# The functions of the transcripts admin/attributes-*.txt, which record every row of the attribute tables.

# column ENTITY CONDITION FIELD: prints the heading, the width and the value of one column of sacctmgr.
column() {
	local title dashes value
	{ read -r title && read -r dashes && read -r value; } < <(sacctmgr show "$1" "$2" format="$3")
	echo "$1 $3: $title|${#dashes}|$value"
}

# In JSON, a number that may be unset or infinite counts as one value, and so does a list.
# shellcheck disable=SC2016 # these are jq's variables
json_functions='
def plain:
	if type == "array" then map(if type == "object" then "\(.type)=\(.count)" else . end) | sort | join(",")
	elif type != "object" then .
	elif .infinite then "infinite"
	elif .set then .number
	else "unset" end;
def members($path):
	if type == "object" and (has("infinite") | not) then to_entries[] | .key as $key | .value | members($path + [$key])
	else "\($path | join("/"))=\(plain)" end;'

# differences LIST NAME [IGNORED...]: reads JSON, and prints for each record of a list the members that differ from those
# of the record "blank". LIST and NAME are filters of jq.
differences() {
	jq -r "$json_functions $1"' |
		map({key: '"$2"', value: [delpaths($ARGS.positional | map([.])) | members([])]}) | from_entries |
		.blank as $blank | to_entries | sort_by(.key)[] | "\(.key): \(.value - $blank | sort | join(" "))"' --args "${@:3}"
}

# describe JOB...: selects the jobs for attribute, and stores what scontrol says of them.
describe() {
	local job
	jobs=("$@")
	for job; do
		scontrol show job "$job" >"job-$job.txt"
		scontrol --json show job "$job" | jq -r "$json_functions"' .jobs[0] | members([])' >"job-$job.json"
	done
}

# attribute KEY MEMBER COLUMN...: prints one attribute of those jobs, with a line for scontrol, the JSON and each column.
# A column is squeue's NAME or %LETTER, or sacct:FIELD. Times before the year 2080 are printed as "now".
attribute() {
	local job name list
	list=$(IFS=, && echo "${jobs[*]}")
	{
		echo "scontrol $1: $(for job in "${jobs[@]}"; do grep -oP " $1=\K\S+" "job-$job.txt" || echo -; done | paste -sd'|')"
		echo "json $2: $(for job in "${jobs[@]}"; do sed -n "s/^$2=//p" "job-$job.json"; done | paste -sd'|')"
		for name in "${@:3}"; do
			case $name in
			%*) echo "squeue $name: $(squeue -j "$list" -Si -o "$name" | paste -sd'|')" ;;
			sacct:*) echo "sacct ${name#*:}: $(sacct -Xj "$list" -o "${name#*:}" | tr -d ' ' | paste -sd'|')" ;;
			*) echo "squeue $name: $(squeue -j "$list" -Si -O "$name:" | paste -sd'|')" ;;
			esac
		done
	} | sed -E 's/20[2-7][0-9]-[0-9-]+T[0-9:]+|\b[12][0-9]{9}\b/now/g'
}
