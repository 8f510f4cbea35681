#!/usr/bin/env bash
# A script written against release 0.2.0: the commands and JSON keys that `headrace` gained then.
#   program.sh HEADRACE
set -euo pipefail
headrace=$1
export HEADRACE_BEACON=off
scratch=$(mktemp -d)
started=()
finish() {
  kill "${started[@]}" 2>/dev/null || true
  wait
  rm -rf "$scratch"
}
trap finish EXIT
check() { # what, wanted, found
  [[ $2 == "$3" ]] || { echo "no longer right: $1: wanted '$2', found '$3'"; exit 1; }
}
json() { # a Python expression over `j`, the JSON on standard input
  python3 -c "import json, sys; j = json.load(sys.stdin); print($1)"
}

cat >"$scratch/node.toml" <<'FILE'
name = "owner"

[queue.images]
topics = "image.>"
type = "keyed"

[[consume]]
topic = "shout"
action = "exec"
command = "tr a-z A-Z"

[[schedule]]
name = "weekly"
when = "weekly mon 03:00"
job = "report.make"
FILE
"$headrace" node --config "$scratch/node.toml" --data "$scratch/data" --listen 'tcp://127.0.0.1:*' \
  --no-beacon --keep-results 3600 --drain 1 >"$scratch/ready" 2>"$scratch/notes" &
started+=($!)
for _ in {1..2000}; do
  ! grep -qs '^data=' "$scratch/ready" || break
  sleep 0.01
done
HEADRACE_NODE=$(grep -o 'tcp://[^ ]*' "$scratch/ready")
export HEADRACE_NODE

# Jobs and queues.
check 'a consumer of the file' HELLO "$(printf hello | "$headrace" job add shout --payload - --wait 20 --json | json 'j["result"]')"
"$headrace" queue set images rate=100/s >/dev/null
"$headrace" queue suspend images >/dev/null
id=$("$headrace" job add image.resize -p width=640 --key camera --tag batch --title Resize)
check 'a queue' 'keyed 1' "$("$headrace" queue show images --json | json 'j["type"], j["queued"]')"
check 'jobs with a tag' "$id" "$("$headrace" job list --tag batch --everywhere --json | json 'j[0]["id"]')"
"$headrace" job stop "$id" >/dev/null
check 'a stopped job' STOPPED "$("$headrace" job show "$id" --json | json 'j["state"]')"
"$headrace" job retry "$id" >/dev/null
"$headrace" queue resume images >/dev/null
# shellcheck disable=SC2016 # for the command's own shell
"$headrace" job run image.resize --parallel 2 -- sh -c 'printf "$HEADRACE_PARAM_width $HEADRACE_KEY"' >/dev/null 2>&1 &
started+=($!)
check 'a shell worker' '320 lens' "$("$headrace" job add image.resize -p width=320 --key lens --wait 20 --json | json 'j["result"]')"
"$headrace" queue drain images >/dev/null

# Durable events.
check 'a durable event for nobody' '0 disk' "$("$headrace" pub order.paid --durable --json 2>/dev/null | json 'j["destinations"], j["level"]')"
status=0
"$headrace" pub order.paid --durable --require 1 2>/dev/null || status=$?
check 'exit code of an event with too few destinations' 1 "$status"
check 'the outbox' 'True 0 []' "$("$headrace" outbox list --json | json 'j["running"], j["unrouted"], j["destinations"]')"

# Schedules.
"$headrace" schedule set nightly '0 3 * * *' --tz Europe/Berlin --job report.make kind=full >/dev/null
check schedules 'nightly weekly' "$("$headrace" schedule list --json | json '*(row["name"] for row in j)')"
"$headrace" schedule run nightly >/dev/null
check 'the job of a schedule' 1 "$("$headrace" job list --tag schedule:nightly --json | json 'len(j)')"
"$headrace" schedule suspend nightly >/dev/null
check 'a schedule' 'suspended Europe/Berlin' "$("$headrace" schedule show nightly --json | json 'j["state"], j["tz"]')"
"$headrace" schedule remove nightly >/dev/null

# The store.
"$headrace" store backup "$scratch/backup" --data "$scratch/data" >/dev/null
"$headrace" store check --data "$scratch/backup" >/dev/null
echo "still right"
