# Jobs of one name run one after another.
for i in 1 2 3; do j=$(sbatch --parsable -J one$$ -d singleton --wrap "echo $i >>log; sleep 0.3; echo $i >>log"); done; over $j; xargs <log
