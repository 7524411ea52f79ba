#!/bin/bash
# Moves tables of scrontab while an entry runs, and then uses them as ordinary users.
# shellcheck source=test/differential/testdata/move.sh
# shellcheck disable=SC2016 # the tables and the editor expand their variables
. "$TESTDATA/move.sh"
import() { rowel import slurm --live --yes --port 7817 "$@"; }
fails() { ! "$@"; }
commands() { for id in $("$@" squeue -h -u ann -Si -o%i); do "$@" scontrol write batch_script "$id" - | grep ^echo; done; }
start_controller
import --only files,config >config.log

anns='A=one
B = "two x"
C=a b # c
#SCRON -t 5 -J first
7 9-17/2 29 feb * echo $A_x $B ${A} $HOME $C
A=again
#SCRON -t 6
0 0 2-20/5 2-12/3 2-6/2 echo $A'
bobs="#SCRON -D $site/work
* * * * * until rm go; do sleep 0.2; done"
as ann slurm scrontab - <<<"$anns"
as bob slurm scrontab - <<<"$bobs"
as cy slurm scrontab - <<<'0 0 29 2 * slurm'
as cy scrontab - <<<'0 0 29 2 * rowel'
format='%U %j %l %S %Z'
before=$(slurm squeue -h -u ann -Si -o "$format")
expanded=$(commands slurm)
eventually prints R slurm squeue -h -u bob -o%t

import --only queue --dry-run || true
prints "$anns" as ann slurm scrontab -l
fails as ann scrontab -l
import --only queue || true
prints "$anns" as ann scrontab -l
prints "$before" squeue -h -u ann -Si -o "$format"
prints "$expanded" commands env
prints "" slurm squeue -h -u ann
prints "" squeue -h -u bob
prints slurm slurm squeue -h -u cy -o%j
prints rowel squeue -h -u cy -o%j
as cy slurm scrontab -r
as bob touch go
eventually prints "" slurm squeue -h
import --only queue
prints "$bobs" scrontab -u bob -l
as bob scrontab -r
import --only queue
fails as bob scrontab -l

for option in -l -r -; do fails as bob scrontab -u ann "$option" <<<'@daily x'; done
fails as ann scrontab - <<<$'#SCRON -p missing\n@daily x'
prints "$anns" as ann scrontab -l

# The editor's first result is invalid, and its second valid.
printf '#!/bin/sh\nsed -i "s/^bad/@daily/;s/^0 0 29 2 ./bad/" "$1"\n' | install /dev/stdin bin/edit
fails as cy env TMPDIR=. VISUAL= EDITOR=edit scrontab -e <<<n
prints 'bad rowel' cat work/scrontab-*
as cy env TMPDIR=. VISUAL=edit EDITOR=false scrontab -e <<<y
prints '@daily rowel' as cy scrontab -l
as cy scancel --me
eventually prints "" squeue -h -u cy -o%r
prints '#DISABLED: @daily rowel' as cy scrontab -l
