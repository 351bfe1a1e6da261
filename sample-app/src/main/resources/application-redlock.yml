# Locks on a quorum of five Redis nodes. The sample starts those that do not run; the data of the shop stays on the one
# Redis that spring.data.redis.* or sample.redis.port names. Kill one or two of the nodes, and the shop goes on. The log
# has the process IDs of those that the sample has started.
distributed-lock:
  locks:
    cashiers:
      # Redlock has no semaphores, and the startup would fail with the three permits of the annotation
      permits: 1
  redlock:
    nodes:
      - redis://127.0.0.1:6391
      - redis://127.0.0.1:6392
      - redis://127.0.0.1:6393
      - redis://127.0.0.1:6394
      - redis://127.0.0.1:6395
    # True of the nodes that the sample starts (appendonly yes, appendfsync always), so they need not sit out 30 s
    nodes-persist-every-write: true
