# The shell of the administrator. These functions replace the few commands that need a kubelet or a router.
set -e

oc() {
  case "$3" in
  rsync) rsync -a "$VOLUMES/${4%:/registry/}/" "$5" ;;
  exec)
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
