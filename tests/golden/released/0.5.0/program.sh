#!/usr/bin/env bash
# A script written against release 0.5.0: the HTTP gateway, whole workflows, evaluators, the new
# troubles and routes, and saved endpoints.
#   program.sh HEADRACE [DAEMON]     The program DAEMON runs the nodes. By default, HEADRACE does.
set -euo pipefail
headrace=$1
daemon=${2:-$1}
scratch=$(mktemp -d)
export HEADRACE_BEACON=off XDG_CONFIG_HOME=$scratch/config STATE_DIRECTORY=$scratch
unset HEADRACE_AUTHORITY HEADRACE_CREDENTIAL HEADRACE_MIGRATE HEADRACE_NODE HEADRACE_STORES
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
ask() { # a Python expression, argument...
  { "$headrace" "${@:2}" --json || true; } | json "$1"
}
send() { # path, [the body of a POST], [a header]: sends a request to $port on descriptor 3
  local method=GET body=${2:-} header=${3:+$3$'\r\n'}
  [[ -z $body ]] || method=POST
  exec 3<>"/dev/tcp/127.0.0.1/$port"
  printf '%s %s HTTP/1.0\r\nHost: 127.0.0.1:%s\r\nAuthorization: Bearer %s\r\nContent-Type: application/json\r\n%sContent-Length: %s\r\n\r\n%s' \
    "$method" "$1" "$port" "$token" "$header" "${#body}" "$body" >&3
}
body_of() { send "$@" && sed '1,/^\r$/d' <&3; }
status_of() { send "$@" && sed -n '1s/^[^ ]* \([0-9]*\).*/\1/p' <&3; }
answer() { body_of "${@:2}" | json "$1"; } # a Python expression, the arguments of send
line_with() { # text, descriptor: prints the next line of a stream that has the text
  local line end=$((SECONDS + 90))
  while ((SECONDS < end)) && read -r -t 90 -u "$2" line; do
    [[ $line != *"$1"* ]] || { echo "$line" && return; }
  done
  return 1
}
later=2999-01-01T00:00:00Z

"$python" -IS -c 'import sqlite3, sys; sqlite3.connect(sys.argv[1]).executescript(sys.argv[2])' \
  "$scratch/farm.db" "$("$headrace" outbox schema --dialect sqlite)
  INSERT INTO headrace_outbox (topic, params) VALUES ('order.paid', 'no JSON');"
start_node birch --database "sqlite:$scratch/farm.db" --database-order destination

# Whole workflows.
root=$(printf '%s\n' "{\"topic\": \"encode\", \"name\": \"film\", \"on_failure\": \"stop\", \"workflow_not_before\": \"2998-01-01T00:00:00Z\"}" \
  '{"topic": "frame", "parent": "film", "workflow_delay": "24h"}' | "$headrace" job add --workflow - --deadline "$later")
check 'job show --counts' '2 0' "$(ask 'j["states"]["DELAYED"], j["states"]["STOPPED"]' job show "$root" --counts)"
"$headrace" job stop "$root" >/dev/null
copy=$("$headrace" job retry "$root")
check 'job show --latest' "$copy 2999" "$(ask 'j["id"], j["deadline"][:4]' job show "$root" --latest)"
"$headrace" job stop "$root" >/dev/null
check 'job wait --latest' "$copy STOPPED" "$(ask 'j["id"], j["state"]' job wait "$root" --latest 2>/dev/null)"
check 'a deadline' STOPPED "$(ask 'j["state"]' job add idle --key k --key-until 'done' --then sum --on-failure stop --deadline 1ms --wait 90s 2>/dev/null)"
"$headrace" schedule set once "$later" --job report.make --key k --key-until 'done' --deadline 1h >/dev/null
check 'the options of a schedule' 'done all' "$(ask 'j["job"]["key_until"], has(j["job"], "deadline")' schedule show once)"

# Evaluators, troubles and the console.
"$headrace" register add heat null evaluator=above 'evaluator-params={"limit": 40}' >/dev/null
check 'the evaluator of a registration' above "$(ask 'j[0]["settings"]["evaluator"]' register list)"
"$headrace" sub cold --evaluator below -p limit:=0 >/dev/null 2>"$scratch/sub.log" &
started+=($!)
eventually 'sub --evaluator' '' grep -q subscribed "$scratch/sub.log"
"$headrace" queue set urgent topics=urgent target_wait=1s >/dev/null
"$headrace" job add urgent >/dev/null
eventually 'the new troubles' '1 all' ask '
  j["outbox_tables"]["dead"], has([one["code"] for one in j["troubles"]], "queue.late relay.dead")' status
check 'the slots of a host' all "$(ask 'has(j["hosts"][0], "async_running async_slots")' status)"
start console "$headrace" console --json --http 0 --timeout 60s --metrics-token-file "$scratch/metrics.token"
read -r port token < <(head -1 "$scratch/console" | json 'j["address"].rpartition(":")[2], j["token"]')
eventually 'GET /api/workflows' "$copy 2 all" answer '
  j["workflows"][0]["root"]["id"], j["workflows"][0]["states"]["STOPPED"], has(j, "cursor away")' '/api/workflows?topic=encode&state=STOPPED&limit=1'
token=$(cat "$scratch/metrics.token")
troubles() { body_of /metrics | grep -c '^headrace_trouble{.*relay\.dead'; }
eventually 'headrace_trouble' 1 troubles

# The gateway's routes for producers.
"$headrace" gateway token shop --tag os=windows >"$scratch/tokens.toml" 2>"$scratch/secret"
"$headrace" gateway --tokens "$scratch/tokens.toml" --check >/dev/null
start gateway "$headrace" gateway --json --tokens "$scratch/tokens.toml" --http 0 --drain 1s --log-level warning --log-format json
port=$(head -1 "$scratch/gateway" | json 'j["url"].rstrip("/").rpartition(":")[2]')
token=wrong
check 'a wrong token' '401 200' "$(status_of /metrics) $(status_of /healthz)"
token=$(cat "$scratch/secret")
eventually 'GET /readyz' 200 status_of /readyz
check 'GET /v1/openapi.json' all "$(answer 'has(j["paths"], "/v1/jobs /v1/work")' /v1/openapi.json)"
check 'an error' 'Invalid all' "$(answer 'j["error"]["code"], has(j["error"], "message")' /v1/jobs '{"topic": "a b"}')"
label='{"topic": "label", "params": {"raw": {"$bytes": "AP8="}, "$$own": 1}, "payload": "text", "key": "k", "max_attempts": 2}'
read -r job existed < <(answer 'j["id"], j["existed"]' /v1/jobs "$label" 'Idempotency-Key: label-17')
check 'Idempotency-Key' "False $job" "$existed $(answer 'j["id"]' /v1/jobs "$label" 'Idempotency-Key: label-17')"
check 'POST /v1/transactions' 'False all' "$(answer 'j["jobs"][0]["existed"], has(j["events"][0], "id destinations")' \
  /v1/transactions '{"jobs": [{"topic": "idle", "delay": "10m"}], "events": [{"topic": "order.paid"}]}')"
check 'POST /v1/requests' 404 "$(status_of /v1/requests '{"topic": "nobody", "timeout": "60s"}')"
send '/v1/events?topic=door&where=floor%20%3E%201'
exec 4<&3
line_with ' 200 ' 4 >/dev/null
for floor in 1 2; do
  check 'POST /v1/events' all "$(answer 'has(j, "id destinations")' /v1/events "{\"topic\": \"door\", \"params\": {\"floor\": $floor}, \"payload_base64\": \"AP8=\"}")"
done
check 'GET /v1/events' '2 AP8= all' "$(line_with data: 4 | cut -d: -f2- |
  json 'j["params"]["floor"], j["payload_base64"], has(j, "topic headers node id time seq")')"

# The gateway's routes for workers.
send /v1/work '{"topics": ["label", "pack"], "parallel": 1}'
exec 4<&3
check 'the line hello' all "$(line_with '"hello"' 4 | json 'has(j, "report_every stop_after lost_after ping_every")')"
take() { # what, wanted, a Python expression over the next job's line
  local found
  read -r delivery found < <(line_with '"job"' 4 | json "j['delivery'], $3")
  check "$1" "$2" "$found"
}
report() { # the keys of a report
  check "the report $1" '[] all' "$(answer 'j["unknown"], has(j, "stop unconfirmed")' /v1/work/reports "{\"reports\": [{\"delivery\": \"$delivery\", $1}]}")"
}
take 'the line job' "$job AP8= 1 text k 1 False all" 'j["id"], j["params"]["raw"]["$bytes"], j["params"]["$$own"],
  j["payload"], j["key"], j["attempt"], j["last_attempt"], has(j, "topic headers last_error kept parts")'
report '"progress": {"done": 1, "total": 2}, "log": "printing", "keep": {"page": 7}'
report '"outcome": "failed", "error": "no paper", "traceback": "line 1", "retry_after": "1ms"'
take 'a second attempt' '2 True no paper' 'j["attempt"], j["last_attempt"], j["last_error"]'
report '"outcome": "handed_back"'
take 'a requeued job' 2 'j["attempt"]'
report '"outcome": "succeeded", "result": "printed", "jobs": [{"topic": "idle"}], "events": [{"topic": "label.printed"}]'
check 'GET /v1/jobs/ID' 'SUCCEEDED printed' "$(answer 'j["state"], j["result"]' "/v1/jobs/$job?wait=60")"

root=$(answer 'j["id"]' /v1/workflows '[{"topic": "pack", "name": "box", "on_failure": "run"}, {"topic": "label", "parent": "box"}]')
take 'a part' 'label 0' 'j["topic"], j["parts"]'
report '"outcome": "given_up", "error": "no ink"'
take 'a parent' 'pack 1' 'j["topic"], j["parts"]'
check 'GET /v1/work/DELIVERY/parts' '1 None GIVEN_UP no ink all' "$(answer '
  j["total"], j["next"], j["parts"][0]["state"], j["parts"][0]["error"], has(j["parts"][0], "index id result")' "/v1/work/$delivery/parts?from=0")"
report '"outcome": "succeeded", "workflow": [{"topic": "label"}]'
take 'a returned workflow' label 'j["topic"]'
"$headrace" job stop "$root" >/dev/null
check 'the line stop' "$delivery stopped" "$(line_with '"stop"' 4 | json 'j["delivery"], j["reason"]')"
report '"outcome": "cancelled", "error": "stopped"'
exec 4<&-
check "the gateway's metrics" 'headrace_gateway_deliveries_total 6' "$(body_of /metrics | grep '^headrace_gateway_deliveries_total')"

# A paired client needs no --node.
"$headrace" keygen gate --cluster farm --output "$scratch/gate.cred" >"$scratch/keys.log" 2>&1
start_node gate --credential "$scratch/gate.cred"
start pair "$headrace" pair --json --address 127.0.0.1 --port 0 --role client --name web
read -r port code < <(head -1 "$scratch/pair" | json 'j["port"], j["code"]')
paired() { env -u HEADRACE_NODE XDG_CONFIG_HOME="$scratch/web" "$headrace" "$@"; }
paired pair "127.0.0.1:$port" "$code" >>"$scratch/keys.log" 2>&1
check 'the saved endpoints' 1 "$(grep -cxF "$HEADRACE_NODE" "$scratch/web/headrace/endpoints")"
check 'a job of a paired client' web "$(ask 'j["credential"]' job show "$(paired job add idle)")"
echo "still right"
