using System.Diagnostics;

namespace Cluster.TestSupport;

/// <summary>A PostgreSQL on loopback, whose user app needs no password. Disposing stops it and deletes its data.</summary>
internal sealed class PostgresServer : IDisposable
{
    private readonly string _folder = Path.Combine(Path.GetTempPath(), $"cluster-postgres-{Guid.NewGuid():N}");

    public required int Port { get; init; }

    /// <summary>It sorts text as English does, and its time zone is UTC, as in the usual installations.</summary>
    public static PostgresServer Start(int port)
    {
        var server = new PostgresServer { Port = port };
        server.Control("init", "-o", "-U app -A trust --no-locale --locale-provider=icu --icu-locale=en-US -E UTF8 --no-sync");
        server.Control(
            "start", "-l", $"{server._folder}/log", "-o", $"-p {port} -h 127.0.0.1 -c unix_socket_directories= -c timezone=UTC -F");
        return server;
    }

    public void Dispose()
    {
        Control("stop", "-m", "immediate");
        Directory.Delete(_folder, recursive: true);
    }

    /// <summary>PostgreSQL refuses to run as root.</summary>
    private void Control(params string[] words)
    {
        string programs = Environment.GetEnvironmentVariable("CLUSTER_POSTGRESQL") ?? throw new IOException("run . .ci/tools first");
        string[] user = Environment.IsPrivilegedProcess ? ["--reuid", "nobody", "--regid", "nogroup", "--clear-groups"] : [];
        using var control = Process.Start(
            new ProcessStartInfo("setpriv", [.. user, $"{programs}/pg_ctl", "-s", "-D", _folder, .. words]) { WorkingDirectory = "/" })!;
        control.WaitForExit();
        if (control.ExitCode != 0) throw new IOException($"pg_ctl {words[0]} ended with the code {control.ExitCode}");
    }
}
