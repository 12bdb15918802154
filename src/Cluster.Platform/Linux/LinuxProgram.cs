using System.Runtime.InteropServices;

namespace Cluster.Platform.Linux;

/// <summary>Runs the command line of this process again, in this process.</summary>
internal static unsafe partial class LinuxProgram
{
    private const int AT_EXECFN = 31, X_OK = 1;

    /// <summary>As it was given, so a link in it leads to what it names now. <see cref="Environment.ProcessPath"/> is resolved.</summary>
    private static byte* GivenPath => (byte*)getauxval(AT_EXECFN);

    /// <summary>Null if the program is there, and may be run.</summary>
    public static string? Problem() => access(GivenPath, X_OK) == 0 ? null : LastError();

    /// <summary>What <see cref="Replace"/> would run: the program, and then its arguments.</summary>
    public static string[] Line()
    {
        string[] words = File.ReadAllText("/proc/self/cmdline").Split('\0')[..^1];
        return [Path.Combine(Environment.CurrentDirectory, Marshal.PtrToStringUTF8((nint)GivenPath)!), .. words[1..]];
    }

    /// <summary>Returns only if it fails, with the cause. The process keeps its id, its environment and its standard streams.</summary>
    public static string Replace()
    {
        byte[] line = File.ReadAllBytes("/proc/self/cmdline");
        DeleteDiagnosticsSocket();
        fixed (byte* first = line)
        {
            List<nint> arguments = [];
            for (int at = 0; at < line.Length; at = Array.IndexOf(line, (byte)0, at) + 1) arguments.Add((nint)(first + at));
            arguments.Add(0);
            _ = execv(GivenPath, CollectionsMarshal.AsSpan(arguments));
            return LastError();
        }
    }

    /// <summary>The runtime names it after the id and the start of the process. Both stay, so the next one could not bind it.</summary>
    private static void DeleteDiagnosticsSocket()
    {
        const int startTime = 19;
        string status = File.ReadAllText("/proc/self/stat");
        string startedAt = status[(status.LastIndexOf(')') + 2)..].Split(' ')[startTime];
        string socket = Path.Combine(Path.GetTempPath(), $"dotnet-diagnostic-{Environment.ProcessId}-{startedAt}-socket");
        if (File.Exists(socket)) File.Delete(socket);
    }

    private static string LastError()
    {
        string cause = Marshal.GetLastPInvokeErrorMessage();
        return $"{Marshal.PtrToStringUTF8((nint)GivenPath)} cannot be run: {cause}";
    }

    [LibraryImport("libc")]
    private static partial nuint getauxval(nuint type);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int access(byte* path, int mode);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int execv(byte* path, ReadOnlySpan<nint> arguments);
}
