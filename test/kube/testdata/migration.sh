# The shell of the administrator. These functions replace the few commands that need a kubelet or a router.
set -e

# The machines of the test follow the Service at once.
sleep() { :; }

kill_container() {
  touch "$VOLUMES/$1.killed"
  for _ in $(seq 300); do
    [ -e "$VOLUMES/$1.killed" ] || return 0
    command sleep 0.1
  done
  return 1
}

oc() {
  case "$3" in
  rsync) rsync -a "$VOLUMES/${4%:/registry/}/" "$5" ;;
  exec)
    if [ "${8:-}" = 'kill 1' ]; then
      kill_container "${4#pod/}"
      return
    fi
    while [ "$1" != /usr/bin/skerry ]; do shift; done
    shift
    "$PROGRAM" "$@" --data "$DATA" >exec.out
    ;;
  *) command oc "$@" ;;
  esac
}

skerry() {
  if [ "$1" = login ]; then
    shift 2
    awk 'END { print $NF }' exec.out | "$PROGRAM" login "$ADDRESS" "$@" --ca "$CA" --password-stdin
  else
    "$PROGRAM" "$@"
  fi
}
