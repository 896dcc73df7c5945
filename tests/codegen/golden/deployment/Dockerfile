# An image for one node of raft-election. Put this file next to the wheel from `oneleader bundle`, and run:
#     docker build -t raft-election .
FROM python:3.15-slim

RUN groupadd --system --gid 10001 node \
    && useradd --system --uid 10001 --gid node --home-dir /var/lib/raft-election --shell /usr/sbin/nologin node \
    && install -d -o 10001 -g 10001 -m 0700 /var/lib/raft-election

COPY raft_election-*.whl /tmp/wheel/
# The `metrics` extra enables /metrics. The directory must contain exactly one matching wheel.
RUN set -- /tmp/wheel/*.whl && test $# = 1 \
    && pip install --no-cache-dir --disable-pip-version-check "$1[metrics]" && rm -r /tmp/wheel

# The node's durable state. It must outlive the container.
VOLUME /var/lib/raft-election
USER 10001:10001
EXPOSE 7000 8000
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=5s --timeout=3s --start-period=10s --retries=3 \
    CMD ["python", "-c", "import urllib.request; urllib.request.urlopen('http://127.0.0.1:8000/healthz', timeout=2)"]
ENTRYPOINT ["raft-election"]
CMD ["/etc/raft-election/node.toml"]
