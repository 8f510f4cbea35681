#!/bin/sh
# Writes the secrets of each service to its subfolder of the current folder, and prints a token for the gateway.
# A second run keeps the credentials, and replaces the token.
set -eu
export XDG_CONFIG_HOME="$PWD/authority"
export HEADRACE_ALLOW_PLAIN_AUTHORITY=1 # No container that runs jobs sees the authority.

issue() { # service, options of keygen...
  [ -f "$1/credential" ] || headrace keygen "$@" --output "$1/credential" >/dev/null
}

issue store --role node
issue worker --role worker --topic shop
issue console --role viewer
issue gateway --role client --topic shop

cd gateway
{ headrace gateway token web --credential credential >tokens.toml; } 2>&1
