# shellcheck shell=bash
# Shared by setup, test and demo: runs one step after another and says which, how long it took and,
# if it failed, why. Source it; it changes to the root of the checkout and gives:
#   say TEXT            one line to the reader
#   die TEXT            one line why, and the end
#   step TITLE CMD...   runs CMD quietly; its output goes to build/log and is shown only if it fails
#   watch TITLE CMD...  runs CMD with its output in view
#   step_table          the steps so far with their times and their CPU times
#   usage               the comment at the top of the running script

set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
program=$(realpath -m --relative-base="$root" -- "$0")
cd "$root"
logs=$root/build/log
steps=()
cpu_of_steps=0
keep_going= # A script sets this variable if a failed `step` must not end the script.
mkdir -p "$logs"

say() { printf '%s\n' "$*"; }
die() {
  printf '%s: %s\n' "$program" "$*" >&2
  exit 1
}

usage() { sed -n '2,/^$/s/^# \?//p' "$program"; }

log_of() { echo "$logs/${1//[^a-zA-Z0-9]/-}.log"; } # title

# Runs a step's command, and leaves its CPU seconds in a file for _done. A process that outlives its
# parent is not counted.
_measured() ( # title, command...
  set +e
  (
    set -e
    "${@:2}"
  )
  status=$?
  read -ra stat <"/proc/$BASHPID/stat"
  echo "$(((stat[15] + stat[16] + 50) / 100))" >"$(log_of "$1").cpu" # The children's times, in hundredths.
  exit "$status"
)

_done() { # title, start, exit code, [remark]
  local file cpu=0
  file=$(log_of "$1").cpu
  [[ ! -f $file ]] || cpu=$(cat "$file" && rm "$file")
  cpu_of_steps=$((cpu_of_steps + cpu))
  steps+=("$(printf '%6d s %6d s  %s' "$((SECONDS - $2))" "$cpu" "$1${4:-}")")
  (($3)) || say "    done in $((SECONDS - $2)) s"
}

# Says every 20 seconds that a quiet step is still alive, with the last line of its log.
_heartbeat() { # title, log, pid
  local began=$SECONDS next=20 last
  while kill -0 "$3" 2>/dev/null; do
    if ((SECONDS - began >= next)); then
      last=$(tr '\r' '\n' <"$2" | awk 'NF { line = $0 } END { print substr(line, 1, 90) }')
      say "    $1: $((SECONDS - began)) s ... $last"
      next=$((next + 20))
    fi
    sleep 0.2
  done
}

step() { # title, command...
  local title=$1 began=$SECONDS log pid status=0
  shift
  log=$(log_of "$title")
  say "==> $title"
  # A process group of its own, so that an interrupt here ends all that the step started.
  set -m
  _measured "$title" "$@" >"$log" 2>&1 </dev/null &
  pid=$!
  set +m
  # shellcheck disable=SC2064  # this step's process, not a later one's
  trap "kill -- -$pid 2>/dev/null; exit 130" INT TERM
  _heartbeat "$title" "$log" "$pid"
  wait "$pid" || status=$?
  trap 'exit 130' INT TERM # With the default action, the script would end without its EXIT trap.
  if ((status)); then
    tail -n 25 "$log" | sed 's/^/    /' >&2
    say "$program: failed: $title (exit code $status, after $((SECONDS - began)) s);" \
      "the whole log: ${log#"$root"/}" >&2
    [[ -n $keep_going ]] || exit 1
  fi
  _done "$title" "$began" "$status"
}

watch() { # title, command...
  local title=$1 began=$SECONDS status=0
  shift
  say "==> $title"
  _measured "$title" "$@" </dev/null || status=$?
  ((status == 0)) ||
    die "failed: $title (exit code $status, after $((SECONDS - began)) s); the reason is above"
  _done "$title" "$began" 0
}

step_table() {
  printf '%8s %8s  %s\n' Time CPU Step
  printf '%s\n' "${steps[@]}"
  printf '%6d s %6d s  in all\n' "$SECONDS" "$cpu_of_steps"
}
