# scancel --batch signals the script.
printf '#!/bin/bash\ntrap "echo caught; exit" USR1\ntouch up; sleep 50 & wait\n' >s
j=$(sbatch --parsable -o out -e err s); appears up; scancel -b -s USR1 $j; over $j; cat out
