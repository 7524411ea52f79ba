# Snakemake 7 with one rule that works and one that fails. It follows its jobs with sacct.
cat >Snakefile <<'E'
rule good:
    output: "good.txt"
    shell: "echo job $SLURM_JOB_ID >{output}"
rule bad:
    output: "bad.txt"
    shell: "exit 3"
E
snakemake good.txt bad.txt --slurm --jobs 2 --keep-going --max-status-checks-per-second 1 >log 2>&1
echo "exit $?"
sed 's/ [0-9][0-9]*$//' good.txt
grep -om1 '1 of 2 steps' log
grep -om1 'Error in rule bad' log
cat log >&2
