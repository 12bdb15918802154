namespace Cluster.Scenarios.Releases;

/// <summary>
/// Ordinary command lines and requests. They hold no results: each release gives its own. After `=` the values count too, and after `!`
/// the call must fail. A release stops at a line `since` with a later version.
/// </summary>
internal static class Scripts
{
    /// <summary>It can be repeated on one node.</summary>
    public const string Client = """
        status --http @HTTP --json
        nodes --http @HTTP --json
        placement --at @RESP
        level --at @RESP
        ! forget nobody --at @RESP
        slot create reader --http @HTTP --shard 0 --max-idle 600
        slot list --http @HTTP --json
        slot drop reader --http @HTTP
        = bucket import cluster://@HTTP/imported @DIR/people.json
        = bucket find cluster://@HTTP/imported {"age":{"$gt":1}} --sort=-age
        DELETE /api/buckets/imported
        sqlite validate -json cluster://@HTTP/app
        since 0.3.0
        top --once --at @HTTP
        export @DIR/dump.rdb --replace --at @RESP
        import @DIR/dump.rdb --replace --into @RESP
        reshard 2 --dry-run --at @RESP
        since 0.5.0
        config --json --at @RESP
        slot create mirror --kind elements --at @RESP
        changes mirror --until-now --at @RESP
        slot drop mirror --at @RESP
        """;

    /// <summary>A node adds its forecast after its first minute, so a single answer depends on the node's age.</summary>
    public const string ArchiveStatus = """
        archive status --http @HTTP --json
        POST /api/archive/snapshot
        """;

    public const string Files = """
        ! no-such-verb
        archive list --from @DIR/archive --json
        archive verify --from @DIR/archive --json
        archive find --from @DIR/archive --key greeting --json
        archive retention --from @DIR/archive --keep-for 7 --dry-run --json
        archive restore --from @DIR/archive --latest --to @DIR/restored --json
        archive restore --from @DIR/archive --latest --keys greet* --into @RESP
        verify --data @DIR/restored
        = wal dump @FIXTURES/segment-v1/wal-0000000000000001-000000000000002b.seg --records
        = bucket import @DIR/bucket @DIR/people.json
        = bucket update @DIR/bucket {"_id":1} {"age":37}
        = bucket export @DIR/bucket
        bucket verify @DIR/bucket
        = sqlite databases -config @DIR/litestream.yml
        sqlite sync -wait -socket @DIR/socket @DIR/app.db
        sqlite list -json -socket @DIR/socket
        sqlite info -json -socket @DIR/socket
        sqlite restore -o @DIR/copy.db file://@DIR/replica
        ! sqlite restore -o @DIR/copy.db file://@DIR/replica
        since 0.3.0
        = sqlite query file://@DIR/replica SELECT(count(*))FROM(t)
        """;

    public const string Requests = """
        POST /api/slots/feed?shard=0&kind=consumer@FROM
        POST /api/slots/spare?shard=0@FROM
        PUT /api/slots/spare?shard=0&through=1&now=true
        DELETE /api/slots/spare?shard=0
        PUT /api/slots?maxBytes=1073741824
        POST /api/sqlite/app/sync?lease=@LEASE
        ! DELETE /api/sqlite/app
        ! GET /api/sqlite/missing
        = POST /api/buckets/people/index {"fields": "city,-age"}
        = POST /api/buckets/people/documents [{"_id": 1, "city": "London", "age": 36}, {"_id": 2, "city": "Paris", "age": 4.5}]
        ! POST /api/buckets/people/insert {"documents": [{"_id": 1}]}
        = PUT /api/buckets/people/documents/3 {"born": {"$date": "2000-01-01T00:00:00Z"}}
        = POST /api/buckets/people/replace {"id": 4, "document": {"age": 1}, "upsert": true}
        = POST /api/buckets/people/update {"filter": {"_id": 1}, "update": {"age": {"$plus": ["$.age", 1]}}}
        = POST /api/buckets/people/find {"sort": "-age", "limit": 10}
        = POST /api/buckets/people/count {"filter": {"city": "Paris"}}
        POST /api/buckets/people/explain {"filter": {"city": "Paris"}}
        ! POST /api/buckets/people/delete {"filter": {"_id": 4}, "expect": 2}
        = POST /api/buckets/people/transaction {"commands": [{"command": "delete", "filter": {"_id": 4}}]}
        = DELETE /api/buckets/people/documents/3
        ! GET /api/buckets/people/documents/3
        = POST /api/buckets/people/drop-index {"fields": "city,-age"}
        POST /api/buckets/people/vacuum
        ! POST /api/buckets/people/find {"filter": 1}
        ! POST /api/status
        ! GET /api/missing
        since 0.3.0
        = POST /api/buckets/people/distinct {"field": "city"}
        = POST /api/buckets/people/find-and-modify {"filter": {"_id": 1}, "update": {"$inc": {"age": 1}}, "new": true}
        POST /api/sqlite/app/v3/pipeline {"requests": [{"type": "execute", "stmt": {"sql": "SELECT v FROM t"}}, {"type": "close"}]}
        POST /api/commands {"commands": ["GET greeting"]}
        GET /api/keys/value?key=greeting
        GET /api/archive/changes?key=greeting
        since 0.5.0
        = POST /api/buckets/shop/documents?collection=Note {"text": "a"}
        = GET /api/buckets/shop/documents/1?collection=Note&versions=true
        ! DELETE /api/buckets/shop/documents/1?collection=Note&ifVersion=stale
        ! GET /api/buckets/shop/documents
        = POST /api/buckets/shop/drop-collection {"collection": "Note"}
        POST /api/slots/elements?kind=elements
        GET /api/feeds/elements?until=now
        DELETE /api/slots/elements
        ! GET /api/feeds/elements
        """;

    /// <summary>Those of the replicator and of release 0.2.0, which no OpenAPI document lists.</summary>
    public const string Reads = """
        = GET @REPLICATOR/health/live
        = GET @REPLICATOR/health/ready
        GET @REPLICATOR/metrics
        = GET /health/live
        = GET /health/ready
        GET /metrics
        GET /replication
        GET /api/status
        GET /api/topology
        GET /api/slots
        GET /api/slots?view=history
        GET /api/changes/feed?shard=0
        GET /api/archive
        GET /api/archive/points
        GET /api/archive/plan
        GET /api/archive/verify
        GET /api/sqlite
        GET /api/sqlite/app
        GET /api/sqlite/app/ltx/0
        GET /api/buckets
        GET /api/buckets/people
        GET /api/buckets/people/verify
        GET /api/buckets/people/documents
        GET /api/buckets/people/documents/1
        GET /api/buckets/people/changes?after=0
        """;
}
