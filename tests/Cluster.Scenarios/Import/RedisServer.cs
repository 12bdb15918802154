using System.Diagnostics;
using Cluster.Scenarios.Harness;

namespace Cluster.Scenarios.Import;

/// <summary>A real Redis or Valkey on loopback. Disposing kills it.</summary>
internal sealed class RedisServer : IDisposable
{
    private readonly Folder _folder = new();
    private ProcessStartInfo _start = null!;
    private Process _process = null!;

    public int Port { get; } = Ports.Take();

    public string Url => $"redis://127.0.0.1:{Port}";

    /// <param name="release">redis-6.2, redis-7.0, redis-8.8 or valkey-9.</param>
    /// <param name="file">An RDB file that it loads.</param>
    public static async Task<RedisServer> StartAsync(string release, string? file = null, params string[] options)
    {
        var server = new RedisServer();
        if (file is not null) File.Copy(file, server.PathOf("dump.rdb"));
        string program = release switch
        {
            "redis-7.0" => "redis-server",
            "valkey-9" => "valkey-server",
            _ => $"{Environment.GetEnvironmentVariable("CLUSTER_REDIS_RELEASES")}/{release}/bin/redis-server",
        };
        server._start = new ProcessStartInfo(program,
        [
            "--bind", "127.0.0.1", "--port", $"{server.Port}", "--save", "", "--dir", server.PathOf(""), "--logfile", "log",
            "--repl-diskless-sync-delay", "0", .. options,
        ]);
        await server.RestartAsync();
        return server;
    }

    /// <summary>After <see cref="Kill"/>, with the same port and folder.</summary>
    public async Task RestartAsync()
    {
        File.WriteAllText(PathOf("log"), "");
        _process?.Dispose();
        _process = Process.Start(_start)!;
        await Poll.UntilAsync($"{_start.FileName} is ready", () => _process.HasExited
            ? throw new InvalidOperationException(File.ReadAllText(PathOf("log")))
            : File.ReadAllText(PathOf("log")).Contains("Ready to accept"));
    }

    public string PathOf(string name) => Path.Combine(_folder.Path, name);

    public Task<Reply[]> RunAsync(params IEnumerable<string> commands) => Contents.RunAsync(Port, commands);

    public void Kill()
    {
        _process.Kill(entireProcessTree: true);
        _process.WaitForExit();
    }

    public void Dispose()
    {
        Kill();
        _process.Dispose();
        _folder.Dispose();
    }
}
