# The titles and values of a held job's fields, except those that depend on the cluster, the user or the time.
j=$(sbatch --parsable -H -J nm -t5 -N2 -n4 -c2 --mem=1536 --gres=gpu:1 -x n3 --wrap true)
for f in AccrueTime admin_comment AllocSID ArrayTaskID AssocID BatchFlag BatchHost BoardsPerNode BurstBuffer \
	BurstBufferState ClusterFeature Command Comment Contiguous Container Cores CoreSpec cpus-per-task cpus-per-tres \
	Deadline DelayBoot Dependency EligibleTime EndTime Feature HetJobID HetJobIDSet HetJobOffset Licenses MaxCPUs MaxNodes \
	MCSLabel mem-per-tres MinCpus MinMemory MinTime MinTmpDisk Name Network Nice NodeList NTPerBoard NTPerCore NTPerNode \
	NTPerSocket NumCPUs NumTasks Origin OriginRaw OverSubscribe Partition PreemptTime Prefer Priority PriorityLong \
	Profile Reason ReasonList Reboot ReqNodes ReqSwitch Requeue Reservation ResizeTime RestartCnt SchedNodes SCT \
	SiblingsActive SiblingsViable Sockets SPerBoard StartTime State StateCompact STDIN system_comment Threads TimeLeft \
	TimeLimit TimeUsed tres-bind tres-freq tres-per-job tres-per-socket Wait4Switch WCKey; do
	list+="$f:|,"
done
squeue -j "$j" -O "$list"
squeue -j "$j" -o %all | head -n1
squeue -h -j "$j" --noconvert -o '%m %x'
squeue -h -j "$j,$j" -O 'name:.4|,state:4 ,partition'
SLURM_TIME_FORMAT='%Y' squeue -h -j "$j" -o %V | tr 0-9 Y
scancel "$j"
