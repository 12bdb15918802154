using System.Runtime.InteropServices;
using Cluster.Platform.Linux;
using Microsoft.Win32.SafeHandles;

namespace Cluster.Platform;

/// <summary>What the command line needs to know of its standard streams, and to do to its children.</summary>
internal static partial class ProcessCalls
{
    private const int F_GETFD = 1;
    private const int StandardInputHandle = -10, VirtualTerminal = 4;

    /// <summary>
    /// False if the standard stream with that number was closed at the start. On Unix the runtime then reuses the number for its own
    /// files. Those close on exec; an inherited one does not.
    /// </summary>
    public static bool IsInherited(int stream) =>
        OperatingSystem.IsWindows() ? HandleOf(stream) is not (0 or -1) : fcntl(stream, F_GETFD) == 0;

    /// <summary>The standard stream with that number. Disposing of the handle leaves it open.</summary>
    public static SafeFileHandle BorrowHandle(int stream) =>
        new(OperatingSystem.IsWindows() ? HandleOf(stream) : stream, ownsHandle: false);

    /// <summary>Whether the terminal of standard output takes escape sequences. A console of Windows has to be asked to.</summary>
    public static bool TryUseEscapes() => OperatingSystem.IsWindows()
        ? GetConsoleMode(HandleOf(1), out int mode) != 0 && SetConsoleMode(HandleOf(1), mode | VirtualTerminal) != 0
        : Environment.GetEnvironmentVariable("TERM") is not (null or "dumb");

    /// <summary>Passes a signal on to a child, which may have exited. On Windows the console has sent it to the child already.</summary>
    public static void Forward(int signal, int child)
    {
        if (!OperatingSystem.IsWindows()) _ = kill(child, signal);
    }

    /// <summary>Why <see cref="RunAgain"/> would fail; null if nothing shows that.</summary>
    public static string? ProblemOfRunningAgain() => CurrentPlatform.IsPortable ? null : LinuxProgram.Problem();

    /// <summary>The program that <see cref="RunAgain"/> would run, and then its arguments. Null if the platform has no such call.</summary>
    public static string[]? NextLine() => CurrentPlatform.IsPortable ? null : LinuxProgram.Line();

    /// <summary>
    /// Replaces this program with the one that its command line names now. If it returns, that has failed for the returned cause, or with
    /// null, the platform has no such call.
    /// </summary>
    public static string? RunAgain() => CurrentPlatform.IsPortable ? null : LinuxProgram.Replace();

    /// <summary>Names the network namespace of this process, in which its addresses hold. Null on a system that has none.</summary>
    public static string? NetworkName() => OperatingSystem.IsLinux() ? new FileInfo("/proc/self/ns/net").LinkTarget : null;

    /// <summary>The exit code of a process that died of the signal.</summary>
    public static int ExitCodeOf(int signal) => OperatingSystem.IsWindows() ? unchecked((int)0xC000013A) : 128 + signal;

    private static nint HandleOf(int stream) => GetStdHandle(StandardInputHandle - stream);

    [LibraryImport("libc")]
    private static partial int fcntl(int descriptor, int command);

    [LibraryImport("libc")]
    private static partial int kill(int process, int signal);

    [LibraryImport("kernel32")]
    private static partial nint GetStdHandle(int number);

    [LibraryImport("kernel32")]
    private static partial int GetConsoleMode(nint console, out int mode);

    [LibraryImport("kernel32")]
    private static partial int SetConsoleMode(nint console, int mode);
}
