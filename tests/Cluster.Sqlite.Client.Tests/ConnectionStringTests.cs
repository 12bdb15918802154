using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Cluster.TestSupport;

namespace Cluster.Sqlite.Client.Tests;

[Collection(nameof(TestNode))]
public sealed class ConnectionStringTests(TestNode node)
{
    [Theory]
    [InlineData("Data Source=app.db", "unknown key 'datasource'")]
    [InlineData("Nodes=localhost;Database=a;Compatibility=0.3", "unknown key 'compatibility'")]
    [InlineData("Nodes=localhost", "needs Hosts and Database")]
    [InlineData("Hosts=db1:8379;Database=a", "has the HTTP port 8379 in Hosts")]
    [InlineData("Hosts=db1;Nodes=db2;Database=a", "Keep one of them")]
    [InlineData("Hosts=db1;Database=a;Authority=ca.pem;TLS=false", "needs TLS")]
    [InlineData("Nodes=db1;Database=a;TLS=true", "https://")]
    [InlineData("Nodes=http://me:pw@localhost;Database=a", "HOST:PORT")]
    [InlineData("Nodes=localhost;Database=a;Max Staleness=1s", "milliseconds")]
    [InlineData("Nodes=localhost;Database=a;User=me", "no Password")]
    [InlineData("Nodes=localhost;Database=a;Root Certificate=ca.pem", "https://")]
    public void A_mistake_is_named(string text, string message) =>
        Assert.Contains(message, Assert.Throws<ArgumentException>(() => new ClusterSqliteConnection(text)).Message);

    [Fact]
    public void Nodes_are_hosts_or_URLs() => Assert.Equal(
        "localhost:8379,[::1]:9,localhost",
        new ClusterSqliteConnection("node = localhost, [::1]:9, HTTPS://localhost/; database=a; Uid=me; Pwd=x;").DataSource);

    [Fact]
    public void Hosts_are_those_of_a_ClusterClient() => Assert.Equal(
        "db1:8379,db2:8380,[::1]:9", new ClusterSqliteConnection("Hosts=db1, db2:7380, [::1]:7:9;Database=a").DataSource);

    [Fact]
    public void A_write_passes_over_a_node_that_is_down()
    {
        using var closed = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        closed.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        using var db = TestNode.Open($"{node.NewDatabase()};Nodes={closed.LocalEndPoint},{node.Address}");
        Assert.Equal(1, db.Execute("CREATE TABLE t(v); INSERT INTO t VALUES(1)"));
    }

    [Fact]
    [Trait("Tier", "2")] // It waits out the silence.
    public async Task A_query_without_a_timeout_leaves_a_node_that_hangs()
    {
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        using var db = TestNode.Open($"{node.NewDatabase()};Nodes={silent.LocalEndpoint},{node.Address};Default Timeout=0;Local Reads=off");
        Assert.Equal(1, await Task.Run(() => db.ExecuteScalar<int>("SELECT 1")).WaitAsync(TestNode.Patience));
    }

    [Fact]
    public void A_missing_database_is_not_created_unasked() => Assert.Contains("Create=true", Refusal(node.NewDatabase()));

    [Fact]
    public void The_packages_need_of_the_product_only_what_all_clients_share() => Assert.Equal(
        ["Cluster.Connections", "Cluster.Sqlite.Client"],
        ((Type[])[typeof(ClusterSqliteConnection), typeof(Microsoft.EntityFrameworkCore.ClusterSqliteOptionsExtensions)])
        .SelectMany(type => type.Assembly.GetReferencedAssemblies(), (_, used) => used.Name!).Where(name => name.Contains("Cluster")));

    [Fact]
    public async Task The_certificate_and_the_password_are_checked()
    {
        const string secret = "a-secret-of-enough-characters";
        using var folder = new TemporaryFolder();
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate = new CertificateRequest("CN=cluster.internal", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(90));
        string pem = folder.File("node.pem", $"{certificate.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}\n");
        await using var guarded = await ClusterNode.StartAsync(options =>
        {
            options.Settings["cluster.tls.certificate"] = pem;
            options.Settings["cluster.tls.verify"] = "off";
            options.Settings["cluster.secret"] = secret;
            options.Settings["cluster.http.require-credentials"] = "on";
            options.Settings["cluster.resp.acl-file"] = folder.File("users.acl", "user shop on >pä;ss sqlite:app\n");
        });
        string untrusted = $"Nodes={guarded.HttpsAddress};Database=app", trusted = $"{untrusted};Root Certificate={pem}";
        foreach (string credentials in (string[])[$"Secret={secret}", "User=shop;Password='pä;ss'"])
        {
            using var db = TestNode.Open($"{trusted};{credentials}");
            Assert.Equal(1, await db.ExecuteScalarAsync<int>("SELECT 1"));
            await using var transaction = await db.BeginTransactionAsync();
            Assert.Equal(1, db.Execute("CREATE TABLE t(v); INSERT INTO t VALUES(1)", transaction: transaction));
        }

        var https = new Uri($"{guarded.HttpsAddress}");
        string hosts = $"Hosts={https.Host}:1:{https.Port};Database=app;Secret={secret}";
        using (var db = TestNode.Open($"{hosts};Authority={pem}")) Assert.Equal(1, db.ExecuteScalar<int>("SELECT 1"));
        Assert.Contains("not trusted", Refusal($"{hosts};TLS=true"));
        Assert.Contains("not trusted", Refusal(untrusted));
        Assert.Contains("another name", Refusal($"{trusted};Certificate Name=other"));
        Assert.Contains("401", Refusal($"{trusted};User=shop;Password=wrong"));
    }

    private static string Refusal(string connectionString)
    {
        using var db = new ClusterSqliteConnection(connectionString);
        var error = Assert.Throws<ClusterSqliteException>(() => db.Execute("CREATE TABLE t(v)"));
        Assert.False(error.IsTransient || error.IsOutcomeUnknown, error.Message);
        return error.Message;
    }
}
