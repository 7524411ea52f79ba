# A file is copied to the job's nodes.
echo data >a
job <<<'sbcast a "$PWD/b" && cat b'
