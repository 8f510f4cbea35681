#!/usr/bin/env bash
# A script written against release 0.4.0: workflows, leaves, changes of jobs, replays, the console's
# new routes, tenants and the authority.
#   program.sh HEADRACE [DAEMON]     The program DAEMON runs the nodes. By default, HEADRACE does.
set -euo pipefail
headrace=$1
daemon=${2:-$1}
scratch=$(mktemp -d)
export HEADRACE_BEACON=off XDG_CONFIG_HOME=$scratch/config
unset HEADRACE_AUTHORITY HEADRACE_CREDENTIAL HEADRACE_MIGRATE HEADRACE_NODE
python=$(python3 -c 'import sys; print(sys.executable)') # python3 may be a slow wrapper.
started=()
finish() {
  kill "${started[@]}" 2>/dev/null || true
  wait
  rm -rf "$scratch"
}
trap finish EXIT
check() { # what, wanted, found
  [[ $2 == "$3" ]] && return
  echo "no longer right: $1: wanted '$2', found '$3'"
  cat "$scratch"/*.log
  exit 1
}
# `has` names the keys that an object lacks, so more keys do no harm.
json() { # a Python expression over `j`, the JSON on standard input
  "$python" -IS -c "import json, sys
j = json.load(sys.stdin)
has = lambda one, keys: sorted(set(keys.split()) - set(one)) or 'all'
named = lambda rows, name, key='name': next(row for row in rows if row[key] == name)
print($1)"
}
eventually() { # what, wanted, command...
  local end=$((SECONDS + 90)) found
  until found=$("${@:3}" 2>&1) && [[ $found == "$2" ]] || ((SECONDS > end)); do sleep 0.1; done
  check "$1" "$2" "$found"
}
has_line() { read -r _ <"$1"; }
start() { # name, command...: waits for the command's first line, which is then in $scratch/NAME
  : >"$scratch/$1"
  "${@:2}" >"$scratch/$1" 2>"$scratch/$1.log" &
  started+=($!)
  eventually "$1 starts" '' has_line "$scratch/$1"
}
start_node() { # name, option...
  start "$1" "$daemon" node --json --name "$1" --cluster farm --data "$scratch/$1.data" \
    --listen 'tcp://127.0.0.1:*' "${@:2}"
  HEADRACE_NODE=$(head -1 "$scratch/$1" | json 'j["listen"]')
  export HEADRACE_NODE
}
exit_code() { # command...
  "$@" >/dev/null 2>&1 && echo 0 || echo $?
}

start_node birch
worker() { # topic, option..., --, command...
  "$headrace" job run "$@" >>"$scratch/workers.log" 2>&1 &
  started+=($!)
}
ask() { # a Python expression, argument...
  { "$headrace" "${@:2}" --json || true; } | json "$1"
}

# Workflows, whose jobs run at leaves.
worker frame --leaf -- printf 'a frame'
root=$(printf '{"n": %s}\n' 1 2 | "$headrace" job add frame --lines - --then encode --on-failure run --on-error alarm)
eventually 'a parent' 'QUEUED 2 2 0 all all' ask '
  j["state"], *(j["parts"][key] for key in ("total", "succeeded", "unsuccessful")),
  has(j, "credential tenant workflow parent headers kill_at"),
  has(j["workflow_summary"], "topics oldest why away")' job show "$root"
check 'job parts' '1 SUCCEEDED a frame all' "$("$headrace" job parts "$root" | tail -1 |
  json 'j["index"], j["state"], j["result"], has(j, "id error finished retried_as")')"
worker encode --leaf -- sh -c '"$0" job parts "$HEADRACE_ID" --results | grep -c "a frame"' "$headrace"
check 'a tree of jobs' 1 "$(printf '%s\n' '{"topic": "encode"}' '{"topic": "frame", "parent": 1}' |
  ask 'j["result"].strip()' job add --workflow - --wait 90s 2>/dev/null)"
eventually 'the leaves' '2 all' ask 'sum(one["leaf"] for one in j), has(j[0], "key revoked")' members

# Headers, changes and a kill.
trace=00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01
hung=$(TRACEPARENT=$trace "$headrace" job add hang -H locale=de --delay 24h)
check 'job change' "$hung" "$(ask 'j["id"]' job change "$hung" --priority 9 --run-now)"
worker hang --leaf -- sh -c 'trap "" TERM; echo "[\"$TRACEPARENT\", $HEADRACE_HEADERS]" >"$0"; exec sleep 100' "$scratch/seen"
eventually 'a command begins' '' has_line "$scratch/seen"
check 'the headers of a command' "$trace de" "$(json 'j[0], j[1]["locale"]' <"$scratch/seen")"
"$headrace" job stop "$hung" --kill-after 0s >/dev/null
eventually 'a killed job' 'STOPPED 9' ask 'j["state"], j["priority"]' job show "$hung"

# Replays and schedules.
"$headrace" register add login null durable=audit keep-sent=1h >/dev/null
"$headrace" pub login --durable --require 1 >/dev/null
replay() { ask 'j["replayed"], j["damaged"], has(j, "oldest")' outbox replay audit --since 1h 2>/dev/null; }
eventually 'outbox replay' '1 0 all' replay
"$headrace" schedule set yearly '0 3 1 1 *' --job report.make >/dev/null
check 'schedule move' birch "$(ask 'j["home_name"]' schedule move yearly birch)"
"$headrace" queue set images topics='image.>' >/dev/null
"$headrace" job add image.resize >/dev/null

# The console's routes.
start console "$headrace" console --json --http 0 --timeout 60s
read -r address token < <(head -1 "$scratch/console" | json 'j["address"], j["token"]')
request() { # route, [the body of a POST]: prints the status line, the headers and the body
  local method=GET body=${2:-}
  [[ -z $body ]] || method=POST
  exec 3<>"/dev/tcp/127.0.0.1/${address##*:}"
  printf '%s /api/%s HTTP/1.0\r\nHost: 127.0.0.1:%s\r\nAuthorization: Bearer %s\r\nContent-Type: application/json\r\nContent-Length: %s\r\n\r\n%s' \
    "$method" "$1" "${address##*:}" "$token" "${#body}" "$body" >&3
  cat <&3
}
answer() { # a Python expression, route, [the body of a POST]
  request "${@:2}" | sed '1,/^\r$/d' | json "$1"
}
route() { # route, wanted, a Python expression
  eventually "GET /api/$1" "$2" answer "$3" "$1"
}
token=$(answer 'j["token"]' sign-in '{}')
route session None 'j["trace_url"]'
route status all 'has(j["hosts"][0], "leaves")'
route cluster '3 0' 'sum(one["leaf"] for one in j["nodes"]), j["unlisted_leaves"]'
route 'history?range=7d&queue=default' '3600 all' 'j["step"], has(j, "succeeded partial gaps last_known")'
route 'jobs/states?topic=frame' '3 []' 'j["states"]["SUCCEEDED"], j["away"]'
route "workflow?id=$root" 2 'named(j["topics"], "frame", "topic")["states"]["SUCCEEDED"]'
check 'POST /api/queue/limits' 2 "$(answer 'j["options"]["concurrency"]' queue/limits '{"name": "images", "concurrency": 2}')"
stop='"action": "stop", "queue": "images"'
read -r batch selection < <(answer 'j["batches"][0]["batch"], j["count"], has(j, "states parents more away refused why")' jobs/select "{$stop}")
check 'POST /api/jobs/select' '1 all' "$selection"
check 'POST /api/jobs/change' '1 0 0' "$(answer 'j["count"], j["skipped"], j["refused"]' jobs/change "{$stop, \"batch\": \"$batch\"}")"

# Bound credentials, tenants, the role `worker` and the authority.
keygen() { "$headrace" keygen "$@" --output "$scratch/$1.cred" >>"$scratch/keys.log" 2>&1; }
keygen gate --cluster farm
keygen hall --role client --topic sensor
keygen reader --role worker --topic sensor
start_node gate --credential "$scratch/gate.cred"
worker sensor.read --credential "$scratch/reader.cred" -- true
check 'the role worker' 0 "$(exit_code "$headrace" job add sensor.read --credential "$scratch/hall.cred" --wait 90s)"
check 'the jobs of a tenant' 'hall hall' "$(ask 'j[0]["credential"], j[0]["tenant"]' job list --state succeeded --tenant hall --by-credential hall)"
check 'a confirmed revocation' confirmed "$(ask 'named(j["members"], "gate")["state"]' revoke hall)"
"$headrace" authority replace >/dev/null
key=$(ask 'j["key"]' authority show)
check 'authority trust' 'True 2' "$(ask 'j["changed"], len(j["authorities"])' authority trust "$key" --credential "$scratch/gate.cred")"
"$headrace" authority move "$scratch/stick" >/dev/null
check 'authority finish' "$key False None" "$(ask 'j["key"], j["protected"], j["previous"]' authority finish --force --authority "$scratch/stick")"
echo "still right"
