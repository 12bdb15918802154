using System.Collections.Concurrent;
using System.Diagnostics;
using Amazon.Runtime;
using Amazon.S3;

namespace Cluster.TestSupport.ObjectStores;

/// <summary>One server for the tests of a class, started by the first that wants it.</summary>
public sealed class S3Servers : IDisposable
{
    private readonly Lazy<S3Server> _server = new(static () => new S3Server());

    public void Dispose()
    {
        if (_server.IsValueCreated)
            _server.Value.Dispose();
    }

    internal S3Server Get() => _server.Value;
}

/// <summary>MinIO in a separate process, with an empty bucket on a free port. It checks signatures and conditions.</summary>
internal sealed class S3Server : IDisposable
{
    public const string Bucket = "archive-test";

    /// <summary>Both the access key and the secret key.</summary>
    public const string Key = "key-of-the-tests";

    private readonly string _folder = Directory.CreateTempSubdirectory("cluster-s3-").FullName;
    private Process _process;

    public S3Server()
    {
        _process = Start();
        var config = new AmazonS3Config { ServiceURL = Endpoint.ToString(), AuthenticationRegion = "us-east-1", ForcePathStyle = true };
        using var client = new AmazonS3Client(new BasicAWSCredentials(Key, Key), config);
        Task.Run(() => client.PutBucketAsync(Bucket)).Wait();
    }

    public Uri Endpoint { get; } = S3Proxy.FreeEndpoint();

    /// <summary>Connections are refused until <see cref="Return"/>; the objects stay.</summary>
    public void GoAway()
    {
        _process.Kill(entireProcessTree: true);
        _process.WaitForExit();
        _process.Dispose();
    }

    public void Return() => _process = Start();

    public void Dispose()
    {
        GoAway();
        Directory.Delete(_folder, recursive: true);
    }

    private Process Start()
    {
        string[] arguments = ["server", "--address", Endpoint.Authority, "--certs-dir", $"{_folder}/certs", $"{_folder}/data"];
        var start = new ProcessStartInfo("minio", arguments) { RedirectStandardOutput = true, RedirectStandardError = true };
        start.Environment["MINIO_ROOT_USER"] = start.Environment["MINIO_ROOT_PASSWORD"] = Key;
        foreach (string feature in (string[])["UPDATE", "CALLHOME_ENABLE", "BROWSER"]) start.Environment[$"MINIO_{feature}"] = "off";

        // Otherwise it refuses a folder on the system's disk.
        start.Environment["MINIO_CI_CD"] = "on";

        var process = new Process { StartInfo = start };
        var output = new ConcurrentQueue<string>();
        var serves = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        process.OutputDataReceived += (_, line) => output.Enqueue(line.Data ?? "");
        process.ErrorDataReceived += (_, line) =>
        {
            output.Enqueue(line.Data ?? "");
            if (line.Data?.StartsWith("API:", StringComparison.Ordinal) != false) serves.TrySetResult(line.Data is not null);
        };
        process.Start();
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        if (serves.Task.Wait(TimeSpan.FromSeconds(60)) && serves.Task.Result) return process;
        using (process) process.Kill();
        throw new InvalidOperationException($"MinIO does not serve:\n{string.Join('\n', output)}");
    }
}
