# Names of output files, with padding.
j=$(sbatch --parsable -J nm -a 7 -o 'o-%x-%A-%3a-%%' -e 'e-%J-%t-%n' --wrap true); over $j
ls | sed -E "s/^(o-nm|e)-$j/\1-J/"
