#!/bin/sh
# stage.sh ROWEL DIR TIME: writes the links of rowel-slurm to DIR/slurm, and the manual to DIR/docs. Their modes do not
# depend on the umask, and their time is TIME, in seconds since 1970.
set -eu
"$1" slurm-links "$2/slurm"
rm "$2/slurm/enroot" # see slurm/postinst
for link in "$2"/slurm/*; do
	ln -sf /usr/bin/rowel-lite "$link"
done
cp -R docs "$2/docs"
chmod -R u=rwX,go=rX "$2/slurm" "$2/docs"
find "$2/slurm" "$2/docs" -exec touch --no-dereference --date "@$3" {} +
