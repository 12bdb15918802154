using System.Collections.Concurrent;
using System.Diagnostics;
using System.Security.Cryptography;
using Azure.Storage.Blobs;
using Azure.Storage.Sas;

namespace Cluster.TestSupport.ObjectStores;

/// <summary>Microsoft's emulator of Blob Storage on a free port, with one account. It verifies signatures.</summary>
public sealed class Azurite : IDisposable
{
    public const string Account = "tests";

    private readonly string _folder = Directory.CreateTempSubdirectory("cluster-azurite-").FullName;
    private readonly Process _process;

    public Azurite()
    {
        string[] arguments =
        [
            "--blobHost", "127.0.0.1", "--blobPort", "0", "--location", _folder, "--silent", "--disableTelemetry",
            "--blobKeepAliveTimeout", "600",
        ];
        _process = Process.Start(new ProcessStartInfo("azurite-blob", arguments)
        {
            RedirectStandardOutput = true, RedirectStandardError = true, Environment = { ["AZURITE_ACCOUNTS"] = $"{Account}:{Key}" },
        })!;
        var listening = new TaskCompletionSource<string?>();
        _process.OutputDataReceived += (_, line) =>
        {
            if (line.Data?.Contains("listens on", StringComparison.Ordinal) != false)
                listening.TrySetResult(line.Data?.Split(' ')[^1]);
        };
        _process.BeginOutputReadLine();
        var errors = new ConcurrentQueue<string?>();
        _process.ErrorDataReceived += (_, line) => errors.Enqueue(line.Data);
        _process.BeginErrorReadLine();
        if (!listening.Task.Wait(TimeSpan.FromMinutes(3)) || listening.Task.Result is null)
        {
            Dispose();
            throw new InvalidOperationException($"Azurite does not listen: {string.Join('\n', errors)}");
        }

        Endpoint = $"{listening.Task.Result}/{Account}";
    }

    public string Key { get; } = Convert.ToBase64String(RandomNumberGenerator.GetBytes(64));

    public string Endpoint { get; }

    public string ConnectionString => $"DefaultEndpointsProtocol=http;AccountName={Account};AccountKey={Key};BlobEndpoint={Endpoint};";

    public BlobContainerClient Container(string name) =>
        new(ConnectionString, name, new(BlobClientOptions.ServiceVersion.V2026_02_06) { Diagnostics = { IsTelemetryEnabled = false } });

    /// <summary>Creates the container, and returns the URL of a path in it.</summary>
    public string Create(string container, string path = "")
    {
        Container(container).CreateIfNotExists();
        return $"abs://{Account}@{container}/{path}?endpoint={Endpoint}";
    }

    public Uri Sas(string container, bool writes) => Container(container).GenerateSasUri(
        BlobContainerSasPermissions.Read | BlobContainerSasPermissions.List
            | (writes ? BlobContainerSasPermissions.Write | BlobContainerSasPermissions.Delete : 0),
        DateTimeOffset.UtcNow.AddDays(1));

    public void Dispose()
    {
        _process.Kill(entireProcessTree: true);
        _process.WaitForExit();
        _process.Dispose();
        Directory.Delete(_folder, recursive: true);
    }
}
