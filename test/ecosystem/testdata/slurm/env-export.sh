# The forms of --export.
export KEPT=1 OTHER=2
for e in ALL,NEW=3 NONE KEPT,NEW=3; do job --export=$e <<<'echo "${KEPT-no} ${OTHER-no} ${NEW-no}"'; done
