# shellcheck shell=bash disable=SC2034,SC2154  # This file shares its variables with the scripts in tools/scripts.
# The subjects of tools/test --long. `subject NAME DESCRIPTION` declares one, and prove_NAME runs it.
# The optimized package, the program and the simulator are built before the first subject.

subjects=()
declare -A descriptions=()
subject() {
  subjects+=("$1")
  descriptions[$1]=$2
}

# The subjects of tools/test --long regular. Those of the second list only compute, and run beside the others at idle priority.
regular=(optimized sanitized tsan)
regular_at_idle_priority=(fresh-seeds lint)

passed=build/long # A file for each subject that has passed, with the commit and the checksum of the tree.
bin=$root/build/release/bin

build() { # preset, targets...
  cmake --preset "$1"
  cmake --build --preset "$1" --target "${@:2}"
}

# Runs the chosen cases of all tiers. A skipped case fails the subject.
pytest_all() { # arguments of pytest...
  local output=$results/pytest.log
  build release fault_shim
  HEADRACE_BIN=$bin HEADRACE_SHIM=$root/build/release/tests/fault/libfault_shim.so PYTEST_TIMEOUT=14400 \
    tests/python/run -m '' "$@" | tee "$output"
  ! grep -q '^SKIPPED' "$output" || die "pytest has skipped the cases above"
}

network_check() { HEADRACE_BIN=$bin tests/fault/run "tests/netns/$1.py" "$2"; } # script, check

# Installs what the tests of the libraries for Node.js, Go and Java need.
setup_clients() {
  setup_groups=clients setup_apt
  command -v npm >/dev/null || setup_groups=npm setup_apt
  # With an empty cache, three tests would compile Go's standard library at once, within their time limits.
  (cd bindings/go && go build ./...)
}

subject optimized "The expensive cases and checks that CI leaves out, the site, and the fault tests with a fresh seed"
prove_optimized() {
  setup_clients
  build release regular_tests
  run_tests cpu release 'regular|seeded' sanitized
  run_tests waiting release 'regular|seeded' sanitized
  report --strict
}

subject sanitized "The program, the simulator and the expensive C++ cases under the address sanitizer, with a fresh seed"
prove_sanitized() {
  build asan regular_tests
  run_tests cpu asan 'regular|seeded'
  run_tests waiting asan 'regular|seeded'
  report --strict
}

subject fresh-seeds "The seeds 1 to 50 and 50 fresh seeds of each scenario"
prove_fresh_seeds() { build/venv/bin/python -B tests/sim/seeds.py "$bin/headrace-sim" --fixed 50 --fresh 50; }

subject lint "The linters, with clang-tidy on all sources"
prove_lint() { tools/lint --all; }

subject actionlint "The workflows for GitHub, with actionlint from conda-forge (needs micromamba)"
prove_actionlint() {
  micromamba create --yes --quiet --prefix "$root/build/actionlint" --override-channels --channel conda-forge actionlint=1.7.12
  build/actionlint/bin/actionlint
}

subject alone "Each source of the libraries compiles and links outside its unit, as tools/edit needs"
prove_alone() {
  cmake --preset quick -B build/alone -DHEADRACE_EDITED="$(git ls-files {core,nodes,transport}/'*.cc' | paste -sd ';')"
  cmake --build build/alone --target installed_files -- -k 0
}

subject seeds "1,000 random seeds of each scenario, and the seeds that have failed"
prove_seeds() { build/venv/bin/python -B tests/sim/seeds.py "$bin/headrace-sim" --fresh 1000; }

subject raft "10,000 seeds of the replicas alone, and planted mistakes that these seeds must find"
prove_raft() {
  "$bin/headrace-sim" --scenario raft --seeds 10000
  build release replica_plants
  "$bin/replica_plants"
}

subject membership "Each scenario of membership with a thousand members, and a hundred real daemons"
prove_membership() {
  build release test_sim_members
  "$bin/test_sim_members" 'a thousand*'
  timeout 600 python3 -B tests/system/mesh/mesh.py "$bin/headrace" hundred_peers
}

subject farm "A simulated primary fails under 1,000 leaves, and each leaf works again within 15 s"
prove_farm() { "$bin/headrace-sim" --scenario farm --nodes 1004 --seeds 4; }  # Four of the nodes are stores.

subject unit "What CI runs only under a sanitizer, in the optimized build, and a million keys"
prove_unit() {
  build release sanitized_tests
  run_tests cpu release sanitized regular
  run_tests waiting release sanitized regular
  report --strict
  HEADRACE_KEYS=1000000 "$bin/test_unit_job" 'No turn grows*'
}

subject store "Damaged files and failed calls at many positions"
prove_store() {
  build release test_unit_store
  HEADRACE_SWEEP=1000 "$bin/test_unit_store"
  HEADRACE_SWEEP=50 pytest_all tests/python/store/test_store_damage.py
}

subject durable "200 kills at both ends of durable streams"
prove_durable() { HEADRACE_ROUNDS=200 pytest_all tests/fault/test_durable.py; }

subject travel "200 kills during each kind of queue move and hand-over"
prove_travel() { HEADRACE_ROUNDS=200 pytest_all tests/fault/test_travel.py; }

subject failover "A replica set's primary is killed 200 times, and its disk is deleted"
prove_failover() { HEADRACE_ROUNDS=200 pytest_all tests/fault -k disk_deleted; }

subject replicas "All faults and commands of a replica set, and 20 partitions of its primary"
prove_replicas() {
  pytest_all tests/fault/test_replica*.py tests/python/replicas
  HEADRACE_ROUNDS=20 network_check replicas replica_partition
}

subject workers "Workers that start and die for a minute"
prove_workers() { HEADRACE_CHAOS_SECONDS=60 pytest_all tests/fault/test_workers.py; }

subject long-jobs "Jobs of ten minutes, recycling and deploys raise no alarm in headrace status"
prove_long_jobs() { pytest_all tests/fault/test_stalls.py -m long; }

subject leaves "All faults of leaves, and the tests of headrace worker and of Django's worker with --leaf"
prove_leaves() {
  pytest_all tests/fault/test_leaves.py
  HEADRACE_TEST_LEAVES=1 pytest_all tests/python/{worker,tracing,django_backend} tests/python/replicas/test_several_endpoints.py
}

subject shared-memory "500 kills of publishers and subscribers that use shared memory"
prove_shared_memory() { HEADRACE_KILLS=500 pytest_all tests/fault/test_shared_memory_kills.py; }

subject database "40 kills of database relays"
prove_database() { HEADRACE_RELAY_KILLS=40 pytest_all tests/python/database/test_database_proof.py; }

subject workflows "150 workflows of Django tasks on PostgreSQL, through kills, a hung part, a crashing part and a deploy"
prove_workflows() { pytest_all tests/python/django_backend/test_django_workflows.py; }

subject interruptions "500 rounds of exits, forks, signals and cancellations in Python programs"
prove_interruptions() { HEADRACE_ROUNDS=500 pytest_all tests/python/interruptions; }

subject security "Altered traffic and revocations under load 20 times, and 1,000 starts of a secure link"
prove_security() {
  HEADRACE_ROUNDS=20 network_check tampering altered
  HEADRACE_ROUNDS=20 network_check under_load revocation
  build release test_unit_transport
  HEADRACE_ROUNDS=50 "$bin/test_unit_transport"
}

subject authority "The authority of a cluster under load is replaced nine times, with and without the old key"
prove_authority() {
  HEADRACE_ROUNDS=5 network_check authority lost_authority
  HEADRACE_ROUNDS=2 network_check authority kept_authority
}

subject calendar "Cron expressions, compared with cronsim"
prove_calendar() {
  build release calendar_driver
  HEADRACE_ROUNDS=25 pytest_all tests/unit/calendar/test_oracle.py
}

subject gateway "The HTTP gateway with Node.js, Go, Java, nginx, TLS and generated requests, and 1,200 keyed jobs under faults"
prove_gateway() {
  setup_groups=gateway setup_apt
  setup_clients
  build/venv/bin/python -m pip install --disable-pip-version-check schemathesis
  pytest_all tests/python/gateway
}

subject python "The other Python tests with the marker long, such as the benchmarks of other systems"
prove_python() {
  setup_groups=long setup_apt
  build/venv/bin/python -m pip install --disable-pip-version-check eclipse-zenoh 'celery[redis]'
  pytest_all tests/python --ignore tests/python/replicas --ignore tests/python/gateway -m long
}

subject cpp "The C++ examples that need protobuf and Qt"
prove_cpp() {
  setup_groups=cpp setup_apt
  mkdir -p build/proto
  protoc -Iexamples/protobuf-events --cpp_out=build/proto pose.proto
  # shellcheck disable=SC2046  # a word for each flag
  step "clang-tidy" clang-tidy-16 --quiet examples/{protobuf-events,qt-worker}/main.cc -- -std=c++20 -fPIC \
    -Icore/include -Inodes/include -Ibuild/proto $(pkg-config --cflags Qt6Core)
  pytest_all tests/manual/test_pages.py -m long
}

sanitize() { # preset
  build "$1" sanitized_tests regular_tests
  [[ $1 == tsan ]] || run_tests cpu "$1" sanitized
  run_tests waiting "$1" sanitized
  report --strict
}

subject asan "The C++ tests and the program under the address sanitizer, with all checks of undefined behaviour"
prove_asan() { sanitize asan-full; }

subject tsan "The C++ tests and the program under the thread sanitizer"
prove_tsan() {
  # This sanitizer makes every test compute, and a test with a quarter of a core misses its deadlines.
  waiting_tests=${HEADRACE_TEST_JOBS:-$((3 * $(nproc) / 2))}
  sanitize tsan
}

subject binding "The Python binding under the address sanitizer"
prove_binding() { tools/test-python-asan; }

subject fuzz "Each fuzzer for one minute, or for HEADRACE_FUZZ_SECONDS"
prove_fuzz() {
  local names=(tests/fuzz/*_fuzz.cc) name options
  names=("${names[@]##*/}")
  names=("${names[@]%_fuzz.cc}")
  setup_groups=long setup_apt
  build fuzz "${names[@]/#/fuzz_}"
  for name in "${names[@]}"; do
    options=(-max_total_time="${HEADRACE_FUZZ_SECONDS:-60}" -max_len=4200 -artifact_prefix=build/fuzz/)
    [[ ! -f tests/fuzz/$name.dict ]] || options+=(-dict="tests/fuzz/$name.dict")
    mkdir -p "build/fuzz/corpus/$name"
    "build/fuzz/bin/fuzz_$name" "${options[@]}" "build/fuzz/corpus/$name" "tests/fuzz/corpus/$name"
  done
}

subject django "The Django backend on Django 6, which needs Python 3.12 or later"
prove_django() { tools/test-django6; }

subject wheels "A wheel for each Python on glibc 2.28, the sdist, and an installation from git (needs micromamba)"
prove_wheels() {
  tools/wheel --portable
  tools/wheel 3.11
  tools/wheel --check-source
}

subject package "The Debian package, installed and used in namespaces"
prove_package() { tools/deb --check --build build/release; }

subject container "The container image and the Compose example under Podman, which needs micromamba"
prove_container() { tools/image --check; }

subject debian13 "The README's commands in a new Debian 13"
prove_debian13() {
  setup_groups=long setup_apt
  tests/platforms/debian-root new build/debian13
  tests/platforms/debian-root run build/debian13 \
    'tools/demo && tools/test && tests/platforms/slow-cases && tools/setup && build/venv/bin/python -I tools/packaging/try_package.py'
}

subject conda "tools/demo and tools/test with the compiler and the libraries of conda-forge, which needs micromamba"
prove_conda() { tests/platforms/conda; }

subject arm64 "The unit tests that compute, under an emulator of arm64, and jobs and events between arm64 and this machine"
prove_arm64() {
  setup_groups=long setup_apt
  tests/platforms/debian-root new build/arm64
  tests/platforms/debian-root run build/arm64 tests/platforms/arm64
  HEADRACE_ARM64_ROOT=$root/build/arm64 pytest_all tests/platforms/test_mixed_processors.py
}
