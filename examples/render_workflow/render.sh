#!/bin/sh
# Stands in for a renderer: writes one frame of a scene, and prints the name of the frame's file.
set -eu

scene=${HEADRACE_PARAM_scene:?the job needs the parameter scene}
frame=${HEADRACE_PARAM_frame:?the job needs the parameter frame}

if [ -e "frames/$scene-$frame.broken" ]; then
  echo "frame $frame has no texture" >&2
  exit 1
fi

mkdir -p frames
echo "frame $frame of $scene" >"frames/$scene-$frame.txt"
echo "frames/$scene-$frame.txt"
