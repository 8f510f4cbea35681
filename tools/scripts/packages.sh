# shellcheck shell=bash disable=SC2154  # tools/scripts/steps.sh sets $logs.
# Provides the libraries and tools of cmake/debian_packages.txt. Source this file after tools/scripts/steps.sh.
# With apt, the scripts install what is missing. Without apt, or with HEADRACE_PACKAGES=own, the user has
# installed everything, and CMake looks for the libraries in the usual places and under CMAKE_PREFIX_PATH.

uses_apt() {
  [[ ${HEADRACE_PACKAGES:-apt} =~ ^(apt|own)$ ]] || die "HEADRACE_PACKAGES is '$HEADRACE_PACKAGES', and must be apt or own"
  [[ ${HEADRACE_PACKAGES:-} != own ]] && command -v apt-get >/dev/null && command -v dpkg-query >/dev/null
}

# apt's Python and compiler fit apt's libraries, and others that are earlier on the PATH may not.
provided_program() { # name
  if uses_apt; then echo "/usr/bin/$1"; else command -v "$1" || echo "$1"; fi
}

# Prints the name, the oldest version and the description of each package of these groups.
packages_of() { # groups
  local name groups oldest what
  while read -r name groups oldest _ what; do
    [[ $name != [a-z]* || ! " $1 " =~ \ (${groups//,/|})\  ]] || echo "$name $oldest $what"
  done <cmake/debian_packages.txt
}

is_new_enough() { # Debian's version or nothing, the oldest version
  [[ -n $1 ]] && { [[ $2 == - ]] || dpkg --compare-versions "${1#*:}" ge "$2~"; }
}

installed_version() { dpkg-query -W -f='${db:Status-Status} ${Version}\n' "$1" 2>/dev/null | sed -n '1s/^installed //p'; }
offered_version() { LC_ALL=C apt-cache policy "$1" | awk '$1 == "Candidate:" && $2 != "(none)" && !seen++ { print $2 }'; }

name_packages() { # groups
  local oldest what needed
  say "==> This build installs no packages. It needs these libraries, with their headers, and these tools:"
  while read -r _ oldest what; do
    if [[ $oldest == - ]]; then oldest='any version'; else oldest+=' or later'; fi
    printf '    %-18s %s\n' "$oldest" "$what"
  done < <(packages_of "$1")
  for needed in cmake ninja pkg-config python3 "${CXX:-c++}"; do
    command -v "${needed%% *}" >/dev/null || die "$needed is not on the PATH; install the tools above"
  done
}

# Stops with one message for all packages that apt does not have, or has only in an older version.
check_offers() { # rows of packages_of...
  local row name oldest offered lacking=
  for row in "$@"; do
    read -r name oldest _ <<<"$row"
    offered=$(offered_version "$name")
    if [[ -z $offered ]]; then
      lacking+=$'\n'"    $name is not available"
    elif ! is_new_enough "$offered" "$oldest"; then
      lacking+=$'\n'"    $name is too old: apt has ${offered#*:}, and Headrace needs $oldest or later"
    fi
  done
  [[ -z $lacking ]] || die "this system lacks packages that are needed:$lacking"$'\n'"Use a system that the README" \
    "names, or install all libraries and tools in another way and set HEADRACE_PACKAGES=own."
}

# Repeats a command of apt for up to half an hour while another program holds one of apt's locks. apt's own option
# DPkg::Lock::Timeout covers neither the lock of the lists nor that of the downloads, and all errors have one exit code.
with_apt_lock() { # command...
  local until=$((SECONDS + 1800)) output=$logs/apt-attempt.log holder
  until "$@" 2>&1 | tee "$output"; do
    holder=$(grep -m 1 '^E: Could not get lock' "$output") && ((SECONDS < until)) || return 1
    say "waiting for apt's lock${holder#*get lock}"
    sleep 2
  done
}

install_packages() { # groups
  local admin=() names=() rows=() name oldest
  while read -r name oldest _; do
    is_new_enough "$(installed_version "$name")" "$oldest" && continue
    names+=("$name")
    rows+=("$name $oldest")
  done < <(packages_of "$1")
  if ((${#names[@]} == 0)); then
    say "==> Debian packages: all there"
    return
  fi
  say "    missing or too old: ${names[*]}"
  if ((EUID != 0)); then
    command -v sudo >/dev/null ||
      die "Debian packages are missing, and there is no sudo to install them; run as root:" \
        "apt-get install ${names[*]}"
    # With a terminal sudo may ask for the password here; the steps below have no input.
    if [[ -t 0 ]]; then sudo -v || die "sudo refused"; fi
    admin=(sudo -n)
  fi
  local apt=(with_apt_lock "${admin[@]}" env LC_ALL=C.UTF-8 LANGUAGE= DEBIAN_FRONTEND=noninteractive apt-get)
  step "update the list of Debian packages" "${apt[@]}" update
  check_offers "${rows[@]}"
  step "install Debian packages" "${apt[@]}" install -y --no-install-recommends "${names[@]}"
}

provide_packages() { # groups
  if uses_apt; then install_packages "$1"; else name_packages "$1"; fi
}
