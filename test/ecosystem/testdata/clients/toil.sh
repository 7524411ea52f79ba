# Toil with a CWL tool that works and one that fails.
tool() {
	cat <<-E
		cwlVersion: v1.0
		class: CommandLineTool
		baseCommand: $1
		inputs: []
		stdout: answer.txt
		outputs: {answer: stdout}
	E
}
run() {
	toil-cwl-runner --batchSystem slurm --disableCaching --statePollingWait 1 --retryCount 0 --no-container \
		--workDir . --jobStore "$1.store" "$1" >"$1.log" 2>&1
}
# By default Toil polls at an interval that it derives from "scontrol show config", which would slow the test down.
python3 -c 'from toil.batchSystems.slurm import SlurmBatchSystem as S; S.getWaitDuration()' && echo polling interval found
tool '[expr, "6", "*", "7"]' >good.cwl
run good.cwl
echo "exit $?"
cat answer.txt
tool '["false"]' >bad.cwl
run bad.cwl || { grep -q 'permanentFail' bad.cwl.log && echo failure reported; }
tail ./*.log >&2
