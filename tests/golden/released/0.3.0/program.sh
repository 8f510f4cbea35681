#!/usr/bin/env bash
# A script written against release 0.3.0: `status --json`, the console's routes, credentials and
# replica sets.
#   program.sh HEADRACE [DAEMON]     The program DAEMON runs the nodes. By default, HEADRACE does.
set -euo pipefail
headrace=$1
daemon=${2:-$1}
scratch=$(mktemp -d)
export HEADRACE_BEACON=off XDG_CONFIG_HOME=$scratch/config
unset HEADRACE_CREDENTIAL HEADRACE_MIGRATE HEADRACE_NODE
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
"$headrace" queue set images topics='image.>' >/dev/null
printf '{"n": %s}\n' 1 2 3 | "$headrace" job add image.resize --lines - --tag batch >/dev/null 2>&1
failed=$("$headrace" job add part.drill --max-attempts 1 --correlation-id request-7)
"$headrace" job run part.drill -- false >/dev/null 2>&1 &
started+=($!)
show() { "$headrace" job show "$failed" --json | json "$1"; }
eventually 'a failed job' 'GIVEN_UP request-7 failed' show 'j["state"], j["correlation_id"], j["delivery_log"][0]["outcome"]'
"$headrace" schedule set yearly 'CRON_TZ=Europe/Berlin 0 3 1 1 *' --job report.make >/dev/null
"$headrace" schedule suspend yearly >/dev/null

# The status. A machine can have more troubles, such as a nearly full disk.
status() { # a Python expression
  { "$headrace" status --json --max-wait 0s --timeout 60s || true; } | json "$1"
}
eventually 'the troubles' all status 'has([one["code"] for one in j["troubles"]], "jobs.failed jobs.unconsumed")'
check 'the status' 'farm True all all all all all all 1 1 0 0 True | 3 1 up True 3' "$(status '
  j["cluster"], j["status"] in ("warning", "critical"), has(j, "node time"),
  has(j["troubles"][0], "code severity subject message remedies"),
  has(named(j["troubles"], "jobs.failed", "code")["remedies"][0], "purpose command"),
  has(j["hosts"][0], "name id state state_age version has_store draining disk_free disk_size backup_age"),
  has(j["hosts"][0], "workers paused_workers running slots owns clock_skew last_known"),
  has(j["queues"][0], "delayed active unconsumed oldest succeeded_last_hour home home_offline suspended draining"),
  j["schedules"]["total"], j["schedules"]["suspended"],
  *(j["durable_events"][key] for key in ("pending", "dead", "complete")), "|",
  named(j["queues"], "images")["queued"], named(j["queues"], "default")["unhandled"],
  *(named(j["hosts"], "birch")[key] for key in ("state", "has_store", "owns"))')"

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
route session 'farm birch True' 'j["cluster"], j["node"], j["may_change"]'
route status 'farm all' 'j["cluster"], has(j, "status troubles hosts queues")'
route history '60 60 all' 'j["step"], len(j["failed"]), has(j, "start succeeded retried waiting running published missing")'
route cluster 'alive True all' '*(named(j["nodes"], "birch")[key] for key in ("state", "has_store")), has(j, "links node")'
route topics all 'has(j, "topics registrations durable_registrations others")'
route 'host?name=birch' birch 'j["host"]'
route queues 3 'named(j["queues"], "images")["queued"]'
route 'jobs?tag=batch&oldest=true' '1 2 3' '*(job["params"]["n"] for job in j["jobs"])'
route 'jobs/count?state=queued' '3 []' 'j["count"], j["away"]'
route "job?id=$failed" GIVEN_UP 'j["job"]["state"]'
route 'tag?name=batch' '3 3 0' 'j["total"], j["waiting"], j["succeeded"]'
route failures '1 1' 'j["count"], j["by_error"][0]["count"]'
route durable birch 'j["nodes"][0]["name"]'
route schedules 'yearly Europe/Berlin' 'j["schedules"][0]["name"], j["schedules"][0]["tz"]'
route 'queue?name=absent' NotFound 'j["error"]["code"]'
check 'POST /api/queue/suspend' images "$(answer 'j["suspended"]' queue/suspend '{"name": "images"}')"
check 'POST /api/job/retry' 32 "$(answer 'len(j["id"])' job/retry "{\"id\": \"$failed\"}")"
check 'a wrong token' 401 "$(token=wrong request session | awk 'NR == 1 { print $2 }')"

# Metrics, hosts and a replica set.
check 'the metrics' 1 "$("$headrace" metrics | grep -c '^headrace_jobs_succeeded_total')"
"$headrace" host drain birch >/dev/null
eventually 'a drained host' True status 'named(j["hosts"], "birch")["draining"]'
"$headrace" host resume birch >/dev/null
"$headrace" replicas create main birch >/dev/null 2>&1
eventually 'a replica set' 'main birch 0 primary all' status '
  *(j["replica_sets"][0][key] for key in ("name", "primary", "survives")), j["replica_sets"][0]["hosts"][0]["state"],
  has(j["replica_sets"][0]["hosts"][0], "name id voter lag_entries lag_bytes trouble")'

# Credentials.
"$headrace" keygen gate --output "$scratch/gate.cred" >/dev/null 2>&1
"$headrace" keygen hall --role client --topic sensor --output "$scratch/hall.cred" >/dev/null
start_node gate --credential "$scratch/gate.cred"
add() { "$headrace" job add "$1" --credential "$scratch/hall.cred" "${@:2}"; }
check 'a client within its topics' 0 "$(exit_code add sensor.read)"
check 'a client outside its topics' Forbidden "$({ add mail.send --json 2>&1 || true; } | json 'j["error"]["code"]')"
"$headrace" revoke hall >/dev/null
check 'a revoked client' 1 "$(exit_code add sensor.read)"
echo "still right"
