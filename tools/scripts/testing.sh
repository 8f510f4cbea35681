# shellcheck shell=bash disable=SC2154  # steps.sh sets $root.
# Runs CTest entries for the tiers of tools/test. Source this file after steps.sh.
#
# Most tests wait for processes and timers, and they need the processor at once when they wake. So
# many of these tests run at a time. Compilers, linters and the tests with the label `cpu` run beside
# them at idle priority, and get the processor time that is left. tests/register.cmake explains the labels.

results=$root/build/results
waiting_tests=${HEADRACE_TEST_JOBS:-$((4 * $(nproc)))}
# The tests start thousands of interpreters, which would otherwise compile the same modules again and again.
unset PYTHONDONTWRITEBYTECODE

# Sets the seed of all tests that make random choices. RapidCheck has a variable of its own.
use_seed() { export HEADRACE_SEED=$1 RC_PARAMS="seed=$1"; } # seed

clear_results() {
  rm -rf "$results"
  mkdir -p "$results"
}

# Prints the failures, the skips and the totals of all runs of CTest. With --strict, a skip is a failure.
report() { build/venv/bin/python -B tests/report.py "$@" "$results"/*.xml; }

# Runs the tests that have one of some labels and none of others. Both are written as `a|b`, and either may be
# empty. A failed test does not fail this function, so that the other tests still run. `report` names the test.
run_tests() { # waiting|cpu, build, labels, excluded labels
  local file options=(--parallel "$waiting_tests") excluded=cpu
  file=$(mktemp "$results/$2.XXXXXX.xml")
  [[ $1 == waiting ]] || options=(--parallel "$(nproc)" --label-regex '^cpu$') excluded=
  [[ -z $3 ]] || options+=(--label-regex "^($3)\$")
  excluded+=${excluded:+${4:+|}}${4:-}
  [[ -z $excluded ]] || options+=(--label-exclude "^($excluded)\$")
  ctest --test-dir "build/$2" --output-on-failure --no-tests=error --timeout 300 --output-junit "$file" \
    --test-output-size-passed 1000000 --test-output-size-failed 1000000 "${options[@]}" ||
    grep -q '<testcase ' "$file"
}

# Starts a step at idle priority. With --after, the command waits until that earlier one has ended.
declare -A idle_pids=()
start_idle() { # [--after title] title, command...
  local earlier=
  if [[ $1 == --after ]]; then earlier=${idle_pids[$2]} && shift 2; fi
  # Linux shares the processor between sessions before it looks at priorities, and each process of a test has a
  # session of its own. So the command needs a session with a low priority too.
  # shellcheck disable=SC2016  # the variables of the inner shell
  setsid bash -c 'source tools/scripts/steps.sh; source tools/scripts/testing.sh; run_idle "$@"' \
    "$program" "$earlier" "$@" >"$(log_of "$1")" 2>&1 </dev/null &
  idle_pids[$1]=$!
  trap 'kill -- "${idle_pids[@]/#/-}" 2>/dev/null || true' EXIT
}

run_idle() { # the process to wait for or nothing, title, command...
  { echo 19 >/proc/self/autogroup; } 2>/dev/null || true
  chrt --idle --pid 0 $$ 2>/dev/null || renice -n 19 -p $$ >/dev/null
  while [[ -n $1 ]] && kill -0 "$1" 2>/dev/null; do sleep 0.2; done
  _measured "${@:2}"
}

# Waits for a step of start_idle, and returns its exit code. Prints its output if it has failed, or always with
# --show. The table of steps gets the time of this wait, and the CPU time of the whole step.
await_idle() { # title [--show]
  local status=0 began=$SECONDS
  say "==> $1: wait for the rest"
  wait "${idle_pids[$1]}" || status=$?
  unset "idle_pids[$1]"
  ((status == 0 && $# == 1)) || cat "$(log_of "$1")"
  _done "$1" "$began" "$status" " (at idle priority, beside earlier steps)"
  return "$status"
}

# Compiles what the targets need, and links no program. The linker's large writes could delay the disk
# syncs of the tests that run meanwhile.
compile_objects() { # build, targets...
  local objects
  mapfile -t objects < <(ninja -C "build/$1" -t commands "${@:2}" | sed -n 's/.* -o \([^ ]*\.o\) -c .*/\1/p')
  ninja -C "build/$1" -j "$CMAKE_BUILD_PARALLEL_LEVEL" "${objects[@]}"
}
