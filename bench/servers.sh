# For benchmarks beside PostgreSQL. `cluster` starts three nodes of the program $node, and `postgres` a primary with a synchronous standby.
# Each then calls `measure STORE ADDRESS`, which ends with `stop`.
port=${PORT:-17400}
work=$(mktemp -d)
servers=()
stop() { [ ${#servers[@]} = 0 ] || kill -"$signal" "${servers[@]}" || true; wait; servers=(); }
trap '[ $? = 0 ] || tail -n 5 "$work"/*.log >&2; stop; rm -rf "$work"' EXIT
cd "$work"

await() { for _ in $(seq 600); do "$@" && return; sleep 0.2; done; echo "gave up on: $*" >&2; return 1; }

cluster() {
  signal=TERM
  local seeds
  seeds=$(printf '"akka.tcp://cluster@127.0.0.1:%d",' $((port + 6)) $((port + 7)) $((port + 8)))
  for i in 0 1 2; do
    "$node" node --data node-$i -D cluster.node-name=node-$i -D cluster.resp.port=$((port + i)) -D cluster.http.port=$((port + 3 + i)) \
      -D akka.remote.dot-netty.tcp.port=$((port + 6 + i)) -D "akka.cluster.seed-nodes=[${seeds%,}]" -D cluster.bootstrap-expect=3 \
      >node-$i.log 2>&1 &
    servers+=($!)
  done
  for i in 0 1 2; do await grep -q '^ready' node-$i.log; done
  measure cluster "127.0.0.1:$port,127.0.0.1:$((port + 1)),127.0.0.1:$((port + 2))"
}

postgres() {
  signal=QUIT
  local bin=${PG:-$(ls -d /usr/lib/postgresql/*/bin | tail -1)} as=() primary=(-h 127.0.0.1 -p $((port + 10)) -U bench)
  local options=(-c listen_addresses=127.0.0.1 -c unix_socket_directories= -c shared_buffers=512MB -c max_wal_size=4GB)
  if [ "$(id -u)" = 0 ]; then chown nobody . && as=(setpriv --reuid nobody --regid nogroup --clear-groups); fi # it refuses root
  "${as[@]}" "$bin/initdb" -D primary -U bench -A trust --no-locale -E UTF8 --no-sync >initdb.log
  "${as[@]}" "$bin/postgres" -D primary -p $((port + 10)) "${options[@]}" -c 'synchronous_standby_names=*' >primary.log 2>&1 &
  servers+=($!)
  await "$bin/pg_isready" -q "${primary[@]}" -d postgres
  "${as[@]}" "$bin/pg_basebackup" "${primary[@]}" -D standby -R -c fast --no-sync
  "${as[@]}" "$bin/postgres" -D standby -p $((port + 11)) "${options[@]}" >standby.log 2>&1 &
  servers+=($!)
  synchronous() { [ "$("$bin/psql" "${primary[@]}" -Atc 'select sync_state from pg_stat_replication' postgres)" = sync ]; }
  await synchronous
  measure postgres "Host=127.0.0.1;Port=$((port + 10));Username=bench;Database=postgres;Maximum Pool Size=90"
}

