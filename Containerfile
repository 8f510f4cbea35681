# The program headrace and the Python package, built from source. See docs/operations/containers.md.
#   docker build -f Containerfile -t localhost/headrace .
#   podman build --format docker -t localhost/headrace .
# Podman's default format has no place for the health check.
ARG BASE=debian:12-slim
ARG BUILD_BASE=$BASE

FROM $BUILD_BASE AS build
WORKDIR /src
COPY cmake/debian_packages.txt cmake/
COPY tools/scripts/steps.sh tools/scripts/packages.sh tools/scripts/
COPY tools/setup tools/
# These optional arguments apply only to this stage. The first limits the number of compilers, and so their memory.
ARG CMAKE_BUILD_PARALLEL_LEVEL PIP_INDEX_URL PIP_CERT CCACHE_DIR CCACHE_CONFIGPATH LANG WERROR=OFF
RUN bash -c 'source tools/scripts/steps.sh; source tools/setup; setup_apt; setup_venv'
COPY . .
RUN bash -c 'source tools/scripts/steps.sh; source tools/setup; setup_compiler; \
      build/venv/bin/pip wheel --verbose --no-build-isolation --no-deps --wheel-dir dist \
        --config-settings=cmake.define.HEADRACE_WERROR=$WERROR .; \
      python3 -m venv /opt/headrace; \
      /opt/headrace/bin/pip install --no-index dist/*.whl; \
      /opt/headrace/bin/pip uninstall --yes setuptools'
# The names of the libraries' packages differ between releases of Debian, so ask dpkg for them.
RUN objdump -p /opt/headrace/bin/headrace* /opt/headrace/lib/*/site-packages/headrace/*.so \
    | awk '$1 == "NEEDED" { print "*/" $2 }' | sort -u | xargs dpkg --search | grep -v ^diversion | cut -d : -f 1 | sort -u \
    >/opt/headrace/libraries.txt

FROM $BASE
COPY --from=build /opt/headrace/libraries.txt /opt/headrace/
RUN apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends \
      ca-certificates curl python3 tzdata $(cat /opt/headrace/libraries.txt) \
    && apt-get clean && rm -rf /var/lib/apt/lists/* /var/log/apt/* \
    && useradd --uid 7420 --user-group --no-log-init --home-dir /data headrace \
    && install -d -o headrace -g headrace -m 700 /data && mkdir /app
COPY --from=build /opt/headrace /opt/headrace
LABEL org.opencontainers.image.title=Headrace
ENV PATH=/opt/headrace/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
    LANG=C.UTF-8 PYTHONUNBUFFERED=1 HEALTH_URL=http://127.0.0.1:9420/healthz
VOLUME /data
USER 7420:7420
WORKDIR /app
HEALTHCHECK --interval=10s --timeout=10s --start-period=60s --retries=3 \
    CMD curl --silent --show-error --fail-with-body --max-time 5 --noproxy '*' "$HEALTH_URL"
ENTRYPOINT ["headrace"]
CMD ["node", "--data", "/data/store", "--http", "9420"]
