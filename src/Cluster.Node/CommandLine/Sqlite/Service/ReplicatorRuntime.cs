using System.Runtime.InteropServices;

namespace Cluster.Node.CommandLine.Sqlite;

/// <summary>
/// Runs `sqlite replicate` without tiered compilation. Profiling and recompiling pay off in a node. In a replicator they take
/// a third of the private memory and gain little. The runtime reads the setting only at its start, so the process executes itself again.
/// </summary>
internal static partial class ReplicatorRuntime
{
    private const string Setting = "DOTNET_TieredCompilation";
    private const string Marker = "CLUSTER_SQLITE_RESTARTED";

    /// <summary>The first call of the process. If it returns, the process continues with the settings that it has.</summary>
    public static void Apply(string[] arguments)
    {
        if (arguments is not [SqliteVerb.Name, "replicate", ..] || !OperatingSystem.IsLinux()) return;
        if (Environment.GetEnvironmentVariable(Marker) is not null)
        {
            // The application of -exec must not inherit them.
            Environment.SetEnvironmentVariable(Marker, null);
            Environment.SetEnvironmentVariable(Setting, null);
        }
        else if (Environment.GetEnvironmentVariable(Setting) is null && !Array.Exists(arguments, word => word is "-once" or "--once"))
        {
            Restart();
        }
    }

    private static void Restart()
    {
        // The next runtime has the same process id and start time. It could neither bind nor remove this one's diagnostics socket.
        string startTime = File.ReadAllText("/proc/self/stat").Split(") ")[^1].Split(' ')[19];
        string socket = Path.Join(Path.GetTempPath(), $"dotnet-diagnostic-{Environment.ProcessId}-{startTime}-socket");
        if (File.Exists(socket)) File.Delete(socket);

        // Unlike the program's arguments, these include the host's, as in `dotnet cluster.dll`.
        string[] words = File.ReadAllText("/proc/self/cmdline")[..^1].Split('\0');
        if (Environment.ProcessPath is { } program && SetVariable(Marker, "1", 1) == 0 && SetVariable(Setting, "0", 1) == 0)
            _ = Execute(program, [.. words, null]);
    }

    [LibraryImport("libc", EntryPoint = "setenv", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int SetVariable(string name, string value, int overwrite);

    [LibraryImport("libc", EntryPoint = "execv", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Execute(string program, string?[] arguments);
}
