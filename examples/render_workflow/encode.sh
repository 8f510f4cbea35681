#!/bin/sh
# Stands in for an encoder: joins the frames that this job has waited for, and prints the name of
# the movie's file.
set -eu

retry=75
movie=${HEADRACE_PARAM_scene:?the job needs the parameter scene}.movie

# The results arrive in the order of the frames. Read them before you use them, because a pipe
# would hide a failure of headrace, and the movie would then lack frames.
files=$(headrace job parts "$HEADRACE_ID" --results) || exit "$retry"

printf '%s' "$files" | tr '\n' '\0' | xargs -0 cat -- >"$movie"
echo "$movie"
