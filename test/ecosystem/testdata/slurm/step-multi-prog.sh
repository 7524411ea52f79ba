# Different programs by rank.
printf '0 echo lead\n1-2 echo help %%t\n' >plan
job -N1 -n3 <<<'srun --multi-prog plan | sort'
