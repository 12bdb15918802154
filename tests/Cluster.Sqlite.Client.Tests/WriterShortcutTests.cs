using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.RegularExpressions;
using Cluster.TestSupport;

namespace Cluster.Sqlite.Client.Tests;

/// <summary>Both relays lead to one node. The first one's status says that it is not the writer.</summary>
[Collection(nameof(TestNode))]
public sealed class WriterShortcutTests : IDisposable
{
    private readonly Relay _usual, _writer;
    private readonly ClusterSqliteConnection _db;

    public WriterShortcutTests(TestNode node)
    {
        (_usual, _writer) = (new(node.Address) { Rewrite = AsReplica }, new(node.Address));
        _db = TestNode.Open($"{node.NewDatabase()};Local Reads=false{_usual.Setting},{_writer.Setting.Split('=')[1]}");
        _db.Execute("CREATE TABLE t(v)");
    }

    [Fact]
    public async Task A_busy_process_sends_all_but_its_commits_straight_to_the_writer()
    {
        _writer.DropRequest("COMMIT");
        await UntilShortcutAsync(() =>
        {
            using var transaction = _db.BeginTransaction();
            _db.Execute("INSERT INTO t VALUES(1)", transaction: transaction);
            transaction.Commit();
        });
        int before = _writer.Pipelines;
        _db.Execute("INSERT INTO t VALUES(2)");
        Assert.Equal((before, false), (_writer.Pipelines, _writer.HasCut));
    }

    [Fact]
    public async Task A_transaction_goes_on_by_the_usual_node_if_the_shortcut_breaks()
    {
        _writer.DropRequest("INSERT");
        int rows = 0;
        await UntilShortcutAsync(() =>
        {
            _db.Execute("BEGIN IMMEDIATE");
            rows += _db.Execute("INSERT INTO t VALUES(1)");
            _db.Execute("COMMIT");
        }, until: () => _writer.HasCut);
        Assert.Equal(rows, _db.ExecuteScalar<int>("SELECT count(*) FROM t"));
    }

    [Fact]
    public async Task A_BEGIN_whose_reply_the_shortcut_loses_does_not_wait_for_its_own_lock()
    {
        _writer.DropReply("BEGIN IMMEDIATE");
        int rows = 0;
        await UntilShortcutAsync(() =>
        {
            _db.Execute("BEGIN IMMEDIATE", commandTimeout: 8); // The writer's idle limit would take 10 s.
            rows += _db.Execute("INSERT INTO t VALUES(1); COMMIT");
        }, until: () => _writer.HasCut);
        Assert.Equal(rows, _db.ExecuteScalar<int>("SELECT count(*) FROM t"));
    }

    [Fact]
    public async Task A_transaction_takes_the_usual_node_if_the_writers_certificate_is_refused()
    {
        using var folder = new TemporaryFolder();
        using X509Certificate2 trusted = NewCertificate(), foreign = NewCertificate();
        _usual.Certificate = _writer.Certificate = trusted;
        string nodes = string.Join(',', ((Relay[])[_usual, _writer]).Select(relay => $"https://{relay.Setting.Split('=')[1]}"));
        string authority = folder.File("authority.pem", trusted.ExportCertificatePem());
        using var db = TestNode.Open($"{_db.ConnectionString};Nodes={nodes};Root Certificate={authority}");
        await UntilShortcutAsync(() => db.Execute("SELECT 1"));

        _writer.Certificate = foreign;
        int connections = _writer.Connections, rows = 0;
        await UntilShortcutAsync(() =>
        {
            db.Execute("BEGIN IMMEDIATE");
            rows += db.Execute("INSERT INTO t VALUES(1); COMMIT");
        }, until: () => _writer.Connections > connections);
        Assert.Equal(rows, db.ExecuteScalar<int>("SELECT count(*) FROM t"));
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task A_query_leaves_a_silent_writer_when_the_usual_node_knows_a_later_lease()
    {
        await UntilShortcutAsync(() => _db.Execute("SELECT 1"));
        _writer.Silence();
        _usual.Rewrite = reply => Regex.Replace(reply, "(?<=\"generation\": ?)[0-8]", "9");

        // Silence alone would count only after 10 s, which is beyond this command's limit.
        Assert.Equal(7, await _db.ExecuteScalarAsync<int>("SELECT 7", commandTimeout: 8));
    }

    public void Dispose()
    {
        _db.Dispose();
        _usual.Dispose();
        _writer.Dispose();
    }

    private static string AsReplica(string reply) => reply.Replace("\"writer\"", "\"second\"");

    /// <summary>Windows needs a key that was loaded from PKCS #12.</summary>
    private static X509Certificate2 NewCertificate()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate = new CertificateRequest("CN=cluster.internal", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(90));
        return X509CertificateLoader.LoadPkcs12(certificate.Export(X509ContentType.Pkcs12), null);
    }

    private Task UntilShortcutAsync(Action work, Func<bool>? until = null) => TestNode.UntilAsync(() =>
    {
        for (int i = 0; i < 5; i++) work();
        return until?.Invoke() ?? _writer.Pipelines > 0;
    });
}
