# --get-user-env adds the login's variables, and leaves --export in force.
export KEEP=kept DROP=dropped
HOME=/nowhere job --export=KEEP --get-user-env=L <<'SCRIPT'
echo "$KEEP ${DROP-unset}"
[ "$HOME:$SHELL" = "$(getent passwd "$UID" | cut -d: -f6,7)" ] && echo login
SCRIPT
