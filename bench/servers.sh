# For benchmarks beside other databases. `cluster` starts three nodes of the program $node with the defaults of `cluster start`, and
# `postgres` a primary with a synchronous standby. Each then calls `measure STORE ADDRESS`, which ends with `stop`.
# With TLS=on, clients and replicas of each store use TLS, and trust the certificate that SSL_CERT_FILE names.
port=${PORT:-17400}
work=$(mktemp -d)
servers=()
stop() { [ ${#servers[@]} = 0 ] || kill -"$signal" "${servers[@]}" || true; wait 2>/dev/null; servers=(); }
trap '[ $? = 0 ] || tail -n 5 "$work"/*.log >&2; stop; rm -rf "$work"' EXIT
cd "$work"

export TLS=${TLS:-off}
scheme=http
if [ "$TLS" = on ]; then
  scheme=https
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 -subj /CN=cluster.internal -keyout key.pem \
    -addext subjectAltName=DNS:cluster.internal,IP:127.0.0.1 -out certificate.pem 2>openssl.log
  cat certificate.pem key.pem >node.pem
  export SSL_CERT_FILE=$work/certificate.pem
elif [ "$TLS" != off ]; then
  echo "TLS is '$TLS', and must be on or off" >&2
  exit 2
fi

three_from() { printf "${2:-}127.0.0.1:%d\n" $((port + $1)) $((port + $1 + 1)) $((port + $1 + 2)) | paste -sd,; } # offset, prefix
await() { for _ in $(seq 600); do "$@" && return; sleep 0.2; done; echo "gave up on: $*" >&2; return 1; }

cluster() {
  signal=TERM
  local seeds protocol=akka.tcp options=(-D cluster.defaults=0.5 -D cluster.bootstrap-expect=3)
  [ "$TLS" = off ] || { protocol=akka.ssl.tcp && options+=(-D cluster.tls.certificate=node.pem -D cluster.resp.tls=on); }
  seeds=$(printf "\"$protocol://cluster@127.0.0.1:%d\"," $((port + 6)) $((port + 7)) $((port + 8)))
  for i in 0 1 2; do
    "$node" node --data node-$i -D cluster.node-name=node-$i -D cluster.resp.port=$((port + i)) -D cluster.http.port=$((port + 3 + i)) \
      -D akka.remote.dot-netty.tcp.port=$((port + 6 + i)) -D "akka.cluster.seed-nodes=[${seeds%,}]" "${options[@]}" >node-$i.log 2>&1 &
    servers+=($!)
  done
  for i in 0 1 2; do await grep -q '^ready' node-$i.log; done
  measure cluster "$(three_from 0)"
}

postgres() {
  signal=QUIT
  local bin=${PG:-$(ls -d /usr/lib/postgresql/*/bin | tail -1)} as=() primary=(-h 127.0.0.1 -p $((port + 10)) -U bench)
  local options=(-c listen_addresses=127.0.0.1 -c unix_socket_directories= -c shared_buffers=512MB -c max_wal_size=4GB)
  options+=(-c wal_level="${wal_level:-replica}")
  [ "$TLS" = off ] || options+=(-c ssl=on -c ssl_cert_file="$work/certificate.pem" -c ssl_key_file="$work/key.pem")
  if [ "$(id -u)" = 0 ]; then chown -R nobody . && as=(setpriv --reuid nobody --regid nogroup --clear-groups); fi # it refuses root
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

