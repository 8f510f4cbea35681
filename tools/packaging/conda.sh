# shellcheck shell=bash disable=SC2034  # The scripts that source this file use the list.
# Provides Headrace's libraries from conda-forge, for tools/wheel and tests/platforms/conda.

# SQLite's builds from number 100 on have no ICU, which would change the results of LIKE and lower().
conda_libraries=(zeromq cppzmq msgpack-cxx leveldb libsodium zlib libabseil cpp-expected tsl_robin_map nlohmann_json
  libboost-devel libcurl openssl tomlplusplus libunistring libpq 'libsqlite[build_number=">=100"]')

conda_create() { # folder, package...
  rm -rf "$1"
  micromamba create --yes --quiet --override-channels --channel conda-forge --prefix "$@"
}
