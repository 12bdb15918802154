using System.Diagnostics;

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

/// <summary>A real S3 server in a separate process, with an empty bucket on a free port. It ignores conditions on puts.</summary>
internal sealed class S3Server : IDisposable
{
    public const string Bucket = "archive-test";
    public const string Key = "S3RVER";

    private readonly string _folder = Directory.CreateTempSubdirectory("cluster-s3-").FullName;
    private Process _process;

    public S3Server()
    {
        (_process, var port) = Start(0);
        Endpoint = new Uri($"http://127.0.0.1:{port}");
    }

    public Uri Endpoint { get; }

    /// <summary>Connections are refused until <see cref="Return"/>; the objects stay.</summary>
    public void GoAway()
    {
        _process.Kill(entireProcessTree: true);
        _process.WaitForExit();
        _process.Dispose();
    }

    public void Return() => (_process, _) = Start(Endpoint.Port);

    public void Dispose()
    {
        GoAway();
        Directory.Delete(_folder, recursive: true);
    }

    private (Process Process, int Port) Start(int wanted)
    {
        string[] arguments = ["-d", _folder, "-a", "127.0.0.1", "-p", $"{wanted}", "--no-vhost-buckets", "--configure-bucket", Bucket];
        var process = new Process
        {
            StartInfo = new ProcessStartInfo("s3rver", arguments) { RedirectStandardOutput = true, RedirectStandardError = true }
        };
        var listening = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
        process.OutputDataReceived += (_, line) =>
        {
            var text = line.Data ?? "";
            if (text.Contains("listening", StringComparison.OrdinalIgnoreCase)
                && int.TryParse(text[(text.LastIndexOf(':') + 1)..], out var port))
                listening.TrySetResult(port);
        };
        process.ErrorDataReceived += static (_, _) => { };
        process.EnableRaisingEvents = true;
        process.Exited += (_, _) => listening.TrySetException(new InvalidOperationException("s3rver ended"));
        process.Start();
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        if (!listening.Task.Wait(TimeSpan.FromSeconds(60)))
            throw new TimeoutException("s3rver does not listen");
        return (process, listening.Task.Result);
    }
}
