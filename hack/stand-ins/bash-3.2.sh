# shellcheck shell=bash
# The BASH_ENV of hack/test-scripts: takes from a later bash what can be taken. The rest is looked for in the scripts' text.
if [ "${BASH_VERSINFO[0]}" -gt 3 ]; then
  BASH_COMPAT=32
  enable -n mapfile readarray
  # Also where the script hides the message and the status.
  command_not_found_handle() {
    echo "a Mac has no $1" >>"$STATE/refused"
    echo "$1: command not found" >&2
    return 127
  }
fi
