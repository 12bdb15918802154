using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Cluster.TestSupport;

namespace Cluster.Sqlite.Client.Tests.OneClient;

/// <summary>A node with TLS, three shards and the user admin.</summary>
public sealed class SecuredNode : IAsyncLifetime, IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private ClusterNode _node = null!;
    private string _authority = "";

    public static (string Certificate, string Key) NewCertificate()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate = new CertificateRequest("CN=cluster.internal", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(90));
        return (certificate.ExportCertificatePem() + "\n", key.ExportPkcs8PrivateKeyPem() + "\n");
    }

    public string ConnectionOf(string user) =>
        $"Hosts={_node.Endpoint}:{_node.HttpAddress.Port};Timeout=90;Authority={_authority};User={user};Password=secret";

    /// <summary>Creates the user, or adds the rules to it.</summary>
    public async Task GrantAsync(string user, string rules)
    {
        await using var client = new Cluster.Client.ClusterClient(ConnectionOf("admin"));
        await using var redis = await client.ConnectRedisAsync(options =>
        {
            options.AllowAdmin = true;
            options.AsyncTimeout = options.ConnectTimeout = 90_000;
        });
        await redis.GetDatabase().ExecuteAsync("ACL", ["SETUSER", user, "on", ">secret", .. rules.Split(' ')]);
    }

    public async Task InitializeAsync()
    {
        var (certificate, key) = NewCertificate();
        _authority = _folder.File("authority.pem", certificate);
        _node = await ClusterNode.StartAsync(options =>
        {
            options.Settings["cluster.shards"] = "3";
            options.Settings["cluster.tls.certificate"] = _folder.File("node.pem", certificate + key);
            options.Settings["cluster.tls.verify"] = "off";
            options.Settings["cluster.resp.tls"] = "on";
            options.Settings["cluster.secret"] = "a-secret-of-enough-characters";
            options.Settings["cluster.http.require-credentials"] = "on";
            options.Settings["cluster.resp.acl-file"] = _folder.File("users.acl", "user default off\nuser admin on >secret ~* &* +@all\n");
        });
    }

    public Task DisposeAsync() => _node.DisposeAsync().AsTask();

    public void Dispose() => _folder.Dispose();
}

[CollectionDefinition(nameof(SecuredNode))]
public class SharedSecuredNode : ICollectionFixture<SecuredNode>;
