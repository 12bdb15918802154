using Cluster.Server.Settings;
using Cluster.Sqlite.Daemon.Configuration;
using Cluster.Sqlite.Daemon.Service;
using Xunit;

namespace Cluster.Node.Tests.Daemon.Configuration;

public class SqliteConfigTests
{
    [Fact]
    public void A_Litestream_file_is_read_with_its_defaults_variables_and_anchors()
    {
        var config = Read("""
            addr: ":9090"
            socket: { enabled: yes, path: /x/$PID.sock, permissions: 0660 }
            access-key-id: $KEY
            secret-access-key: ${KEY}-secret
            region: global
            levels:
              - interval: 1m30s
            snapshot: { interval: 1.5h, retention: 168h }
            retention: { enabled: false }
            logging: { level: DEBUG, type: json }
            dbs:
              - &first
                path: sqlite:///data/a.db
                busy-timeout: 5s
                truncate-page-n: -1
                replica: { url: "s3://bucket/a?region=own", part-size: 8MiB, auto-recover: true }
              - <<: *first
                path: /data/b.db
                replica:
                replicas:
                  - { type: s3, bucket: other, path: b, retention: 72h }
            """.ReplaceLineEndings("\r\n"));
        Assert.Empty(config.Warnings);
        Assert.Equal(("127.0.0.1:9090", $"/x/{Environment.ProcessId}.sock"), ($"{config.MetricsAddress}", config.SocketPath));
        Assert.Equal(("660", true), (Convert.ToString((int)config.SocketMode, 8), config.LogsJson));
        var (a, b) = (config.Find("/data/a.db"), config.Find("/data/b.db"));
        Assert.Equal("s3://bucket/a own key 8388608", $"{a.Replica} {a.Replica.Region} {a.Replica.AccessKeyId} {a.Replica.PartBytes}");
        Assert.Equal("s3://other/b global key-secret", $"{b.Replica} {b.Replica.Region} {b.Replica.SecretAccessKey}");
        Assert.Equal((90, 90), (a.Options.Levels.Single().TotalSeconds, a.Options.SnapshotInterval.TotalMinutes));
        Assert.Equal((168, 72), (a.Options.SnapshotRetention.TotalHours, b.Options.SnapshotRetention.TotalHours));
        Assert.Equal((5, 0, false), (b.Options.BusyTimeout.TotalSeconds, b.Options.TruncatePages, b.Options.RetentionEnabled));
    }

    [Fact]
    public void A_storage_class_is_inherited_and_one_that_cannot_be_read_gets_a_warning()
    {
        var config = Read("""
            storage-class: STANDARD_IA
            dbs:
              - { path: /data/a.db, replica: { url: "s3://bucket/a" } }
              - { path: /data/b.db, replica: { url: "s3://bucket/b?storageClass=GLACIER_IR" } }
              - { path: /data/c.db, replica: { url: "s3://bucket/c", storage-class: GLACIER } }
            """);
        var classes = "abc".Select(name => config.Find($"/data/{name}.db").Replica.StorageClass);
        Assert.Equal(["STANDARD_IA", "GLACIER_IR", "STANDARD_IA"], classes);
        Assert.Contains("storage-class: is ignored", Assert.Single(config.Warnings));
    }

    [Fact]
    public void A_replica_takes_only_the_keys_of_its_type_of_store()
    {
        var config = Read("""
            access-key-id: amazon
            endpoint: localhost:1
            account-name: shared
            sas-token: token
            dbs:
              - { path: /a, replica: { url: "abs://own@c/p", account-key: $KEY } }
              - { path: /b, replica: { type: abs, bucket: c, path: p, region: x } }
              - { path: /c, replica: { url: "gcs://c/p" } }
              - { path: /d, replica: { url: "s3://arn:aws:s3:us-east-2:123456789012:accesspoint/c/p" } }
            """);
        Assert.Equal(
            [
                "abs://own@c/p key localhost:1", "abs://shared@c/p token localhost:1", "gs://c/p  ",
                "s3://arn:aws:s3:us-east-2:123456789012:accesspoint/c/p amazon localhost:1",
            ],
            config.Databases.Select(db => db.Replica).Select(to => $"{to} {to.AccountKey}{to.SasToken}{to.AccessKeyId} {to.Endpoint}"));
        Assert.Contains("dbs[1].replica.region", Assert.Single(config.Warnings));
    }

    [Fact]
    public void Unknown_keys_are_named_with_their_line() => Assert.Equal(
        ["f:1: mcp-addr: unknown key, ignored.", "f:2: dbs[0].replica.sync_interval: unknown key, ignored. Did you mean `sync-interval`?"],
        Read("mcp-addr: x\ndbs: [{ path: a, replica: { path: r, sync_interval: 1s } }]").Warnings);

    [Fact]
    public void Variables_without_a_value_are_named() => Assert.Equal(
        ["f:2: $UNSET is not set", "f:3: a default for $KEY is not supported"],
        Read("# $COMMENT\nregion: ${UNSET}x\nbucket: ${KEY:-b}").Warnings.Select(warning => warning.Split(';')[0]));

    [Theory]
    [InlineData("exec: a\n\tregion: b", "f:2: invalid YAML: indent with spaces")]
    [InlineData("dbs: [{ path: a, replica: { url: 's3:/b/x' } }]", "not 's3:/'")]
    [InlineData("exec: a\nregion:\u00a0b\naddr: c", "f:2: invalid YAML: replace the no-break")]
    [InlineData("dbs: [", "invalid YAML")]
    [InlineData("exec: a\nexec: b", "f:2: invalid YAML")]
    [InlineData("text", "expected keys with values")]
    [InlineData("dbs: { path: a }", "dbs: expected a list")]
    [InlineData("snapshot: { interval: 5 }", "snapshot.interval: expected a duration")]
    [InlineData("levels: [{ interval: 0s }]", "levels[0].interval: must be at least")]
    [InlineData("sync-interval: 9999h", "must be at most")]
    [InlineData("heartbeat-interval: 59s", "must be at least 1m")]
    [InlineData("heartbeat-url: ftp://x", "heartbeat-url: expected")]
    [InlineData("addr: localhost", "addr: expected")]
    [InlineData("sse-kms-key-id: x", "not supported")]
    [InlineData("age: { recipient: x }", "unencrypted")]
    [InlineData("Age: { recipients: [x] }", "unencrypted")]
    [InlineData("age:\n  recipients:\n    - $UNSET", "is empty")]
    [InlineData("age: { recipients: [$UNSET] }", "is empty")]
    [InlineData("age-recipients: $UNSET", "is empty")]
    [InlineData("dbs: [{ path: a }]", "exactly one replica")]
    [InlineData("dbs: [{ path: a, replicas: [{ path: r }, { path: s }] }]", "exactly one replica")]
    [InlineData("dbs: [{ path: a, dir: b }]", "one of path and dir")]
    [InlineData("dbs: [{ dir: a, replica: { path: r } }]", "pattern: is required")]
    [InlineData("dbs: [{ dir: a, pattern: '[', replica: { path: r } }]", "pattern: expected")]
    [InlineData("dbs: [{ path: a, watch: true, replica: { path: r } }]", "watch: needs dir")]
    [InlineData("dbs: [{ path: a, replica: { path: 's3://b' } }]", "cannot be a URL")]
    [InlineData("dbs: [{ path: a, replica: { type: sftp, path: r } }]", "'sftp' is not supported")]
    [InlineData("dbs: [{ path: a, replica: { path: r } }, { path: ./a, replica: { path: s } }]", "listed twice")]
    [InlineData("dbs: [{ path: a, replica: { path: /r } }, { path: b, replica: { url: 'file:///r/' } }]", "the same replica")]
    public async Task A_mistake_is_rejected_with_its_cause(string text, string cause) =>
        Assert.Contains(cause, (await Assert.ThrowsAsync<SettingsException>(() => Read(text).DiscoverForWritingAsync(default))).Message);

    [Fact]
    public void A_database_of_a_folder_gets_its_relative_path_appended()
    {
        var config = Read("dbs: [{ dir: /d, pattern: '[a-c]?.*', recursive: true, meta-path: /m, replica: { url: 's3://b/p' } }]");
        var database = config.Find("/d/x/a1.db");
        Assert.Equal(("s3://b/p/x/a1.db", "/m/x/.a1.db-replicate"), ($"{database.Replica}", database.MetaPath));
        Assert.All(["/d/z1.db", "/dd/a1.db", "/d/a1.db-shm"], path => Assert.Throws<SettingsException>(() => config.Find(path)));
    }

    [Fact]
    public void A_command_is_split_like_a_shell_does()
    {
        Assert.Equal(["a b", "c\"'d", "", @"e\f;"], ChildCommand.Parse(""" a\ b  "c\"'"d '' 'e\f;' """).Words);
        Assert.All(["", "a 'b", "a && b"], line => Assert.Throws<SettingsException>(() => ChildCommand.Parse(line)));
    }

    private static SqliteConfig Read(string text) => SqliteConfigReader.Read("f", text, name => name == "KEY" ? "key" : null);
}
