name: Regular search
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  search:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    container:
      # ci.yml explains the image and its options.
      image: buildpack-deps:bookworm-scm
      options: --init --privileged --shm-size 2g
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: tools/test --long regular
      # The logs name the seeds that have failed.
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs
          path: build/log
