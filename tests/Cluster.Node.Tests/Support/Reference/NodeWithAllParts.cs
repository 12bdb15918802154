using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Cluster.Scenarios.Harness;

namespace Cluster.Node.Tests.Support.Reference;

/// <summary>A node that runs every part which has metrics: an archive with test restores, a certificate, buckets and SQL.</summary>
internal sealed class NodeWithAllParts : IDisposable
{
    private readonly Folder _folder = new();
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private NodeProcess? _process;

    public async Task StartAsync()
    {
        _process = NodeProcess.StartNode(
            Path.Combine(_folder.Path, "data"), "cluster.shards=1", $"cluster.archive.url={Path.Combine(_folder.Path, "archive")}",
            "cluster.archive.test-restore-interval=1d", $"cluster.tls.certificate={WriteCertificate()}", "cluster.write-timeout=30s");
        _http.BaseAddress = new($"http://{(await _process.ReadyAsync()).Http}");

        // The first request to a bucket loads that part.
        using var inserted = await _http.PostAsync("/api/buckets/one/documents", new StringContent("{}"));
        inserted.EnsureSuccessStatusCode();
        using var created = await _http.PutAsync("/api/sqlite/one", content: null);
        created.EnsureSuccessStatusCode();
    }

    public Task<string> GetAsync(string path) => _http.GetStringAsync(path);

    public void Dispose()
    {
        _http.Dispose();
        _process?.Dispose();
        _folder.Dispose();
    }

    private string WriteCertificate()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=cluster.internal", key, HashAlgorithmName.SHA256);
        using var certificate = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(30));
        string path = Path.Combine(_folder.Path, "node.pem");
        File.WriteAllText(path, $"{certificate.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}\n");
        return path;
    }
}
