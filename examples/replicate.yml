# Every key of `cluster sqlite replicate -config FILE`, with its default. A key without a default is commented out.
# docs/sqlite/README.md has the tasks.
#
# Without -config, the first of these is read: $REPLICATE_CONFIG, $LITESTREAM_CONFIG, /etc/replicate.yml, /etc/litestream.yml.
# $NAME and ${NAME} are replaced from the environment, and $PID is the process id. An unset variable gives nothing, with a warning.
# ${NAME:-default} is not supported. Durations look like 500ms, 30s, 1h30m or 7d. Relative paths start at the working directory.
# An unknown key gets a warning. If it looks like an encryption key, it is an error.
#
# Every key of a replica except url, path and type may also stand at the top level, as a default. An endpoint there applies to s3 and
# abs alike, so set it on the replicas if you use both.

# How often levels 1, 2, … are compacted from the level below. At most 8.
levels:
  - interval: 30s
  - interval: 5m
  - interval: 1h

snapshot:
  # How often a changed database gets a snapshot.
  interval: 24h
  # How far back a restore can reach. The last snapshot from before that period is kept too.
  retention: 24h

# How long every TXID can be restored. Later only the ends of compacted files can. 0 = as long as the snapshot.
l0-retention: 5m
l0-retention-check-interval: 15s

retention:
  # false = nothing is deleted from the backup.
  enabled: true

# How often the levels are checked for gaps and overlaps.
# validation: { interval: 1h }
# Also checks after every compaction.
verify-compaction: false

# Limits the last upload before an exit. 0 = one attempt without a limit. A second signal abandons it.
shutdown-sync-timeout: 30s
# The pause between its attempts.
shutdown-sync-interval: 500ms

# The same as -exec.
# exec: dotnet app.dll

# The control socket, for `cluster sqlite sync` and its relatives. Its mode is its only access control.
socket:
  enabled: false
  path: /var/run/replicate.sock
  permissions: 0600

# Serves /metrics and /health/…. ":9090" listens on localhost, and "0.0.0.0:9090" on all addresses.
# addr: ":9090"

# Gets a GET in each interval in which every running database has synced. The interval is at least 1m.
# heartbeat-url: https://monitor.example.com/ping
heartbeat-interval: 5m

logging:
  # -log-level overrides this and LOG_LEVEL.
  level: info
  # text or json.
  type: text
  stderr: false

dbs:
  # A database that is missing or has 0 bytes is restored at the start, or else awaited. Each takes eight file descriptors.
  - path: /data/app.db

    # In place of path: all SQLite files in a folder whose names match. Each one's relative path is appended to the replica.
    # recursive includes subfolders, and watch follows databases that are created or deleted later.
    # restore-if-db-not-exists, also as a flag, brings back every matching database that has a backup, even one that you have deleted.
    # Delete a backup before you use its name for a new database.
    # dir: /data/tenants
    # pattern: "*.db"
    # recursive: false
    # watch: false
    # restore-if-db-not-exists: false

    # The folder of the local state. The default is .NAME-replicate beside the database.
    # meta-path: /data/.app.db-replicate

    # How often commits are captured. Each capture is one file and one restorable state. If this key is not set, a sync-interval above
    # 1s gets one capture, and one more whenever the WAL has grown by min-checkpoint-page-count.
    monitor-interval: 1s
    # How long the replicator waits for a lock.
    busy-timeout: 1s
    # A WAL with this many pages is checkpointed.
    min-checkpoint-page-count: 1000
    # A smaller WAL is checkpointed this often. 0 = never.
    checkpoint-interval: 1m
    # A WAL file with this many pages is truncated, for which writers may wait for busy-timeout. Negative = never.
    truncate-page-n: 121359

    # Required. `replicas` with one item works too.
    replica:
      # file:///FOLDER, s3://BUCKET/PREFIX, abs://ACCOUNT@CONTAINER/PREFIX or gs://BUCKET/PREFIX (docs/operations/object-stores.md).
      # In its place you can give type (file, s3, abs or gs), bucket and path.
      # An s3:// URL takes endpoint, region, force-path-style, skip-verify, storage-class and part-size as parameters, also in camel case.
      url: file:///backup/app
      # How often captured changes are uploaded.
      sync-interval: 1s

      # Another server than the cloud's own. For s3 the default is $AWS_ENDPOINT_URL. Without a scheme, local and private addresses use
      # HTTP.
      # endpoint: https://s3.example.com

      # For s3. The keys default to $AWS_ACCESS_KEY_ID and $AWS_SECRET_ACCESS_KEY, then to the same names with REPLICATE_ or LITESTREAM_.
      # region: eu-west-1
      # access-key-id: KEY
      # secret-access-key: SECRET
      # force-path-style: true      # the default with an endpoint
      # skip-verify: false          # true accepts any TLS certificate
      # part-size: 5MiB             # of multipart uploads, and at least that
      # storage-class: STANDARD_IA  # GLACIER and DEEP_ARCHIVE cannot be read, and are ignored with a warning

      # For abs. Of the three credentials, the first that is set counts.
      # account-name: ACCOUNT
      # connection-string: …
      # sas-token: …
      # account-key: …

      # Private and public age keys, or files that hold them. age-identities and age-recipients mean the same.
      # Recipients default to those of the identities. With recipients alone, the replicator cannot compact, and keeps level 0 instead.
      # Post-quantum keys work, but all recipients must be of one kind. To change the kind, keep both identities and name the new recipient.
      # Without a file, the keys come from $REPLICATE_AGE_IDENTITY and $REPLICATE_AGE_RECIPIENT.
      # age:
      #   identities: [/secrets/age.txt]
      #   recipients: [age1…]

      # The replicator writes only while it holds lock.json in the backup. The store must have conditional writes. Give all replicators
      # the same duration. The lease does not stop the other machine's application from writing to its own file.
      # lease-duration: 30s

      # Litestream 0.3's snapshot-interval, retention and validation-interval override the top level here.

# Litestream's other keys:
#   always on:               auto-recover, sign-payload, require-content-md5
#   ignored:                 concurrency, name, retention-check-interval, logging.source
#   ignored with a warning:  mcp-addr, and the keys of sftp, webdav and nats
#   rejected:                sse-customer-algorithm, sse-customer-key, sse-customer-key-path, sse-kms-key-id;
#                            the types sftp, webdav, webdavs, nats and oss; `replicas` with more than one item
