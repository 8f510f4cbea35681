#!/bin/sh
# Compresses the file that the job's parameter `file` names, and keeps the original.
# Standard output becomes the job's result, and standard error its log.
set -eu

give_up=1
retry=75
file=${HEADRACE_PARAM_file:?the job needs the parameter file}

if [ ! -f "$file" ]; then
  echo "no such file: $file" >&2
  exit "$give_up"
fi

# Write a draft and rename it, so that a crash or a repeated run leaves no partial archive.
draft=$(mktemp -- "$file.XXXXXX") || exit "$retry"
trap 'rm -f -- "$draft"' EXIT
trap 'exit "$retry"' TERM # The worker sends SIGTERM when the job has to stop.

# These steps can fail for a temporary reason, such as a full disk.
gzip <"$file" >"$draft" || exit "$retry"
chmod --reference="$file" -- "$draft" || exit "$retry"
sync -- "$draft" || exit "$retry"
mv -- "$draft" "$file.gz" || exit "$retry"
sync -- "$(dirname -- "$file")" || exit "$retry"

echo "$file.gz"
