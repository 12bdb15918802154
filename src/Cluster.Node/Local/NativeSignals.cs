using System.Runtime.InteropServices;

namespace Cluster.Node.Local;

internal static partial class NativeSignals
{
    public const int Terminate = 15;

    /// <summary>The result is ignored: a process that has exited needs no signal.</summary>
    public static void Send(int process, int signal) => _ = Kill(process, signal);

    [LibraryImport("libc", EntryPoint = "kill")]
    private static partial int Kill(int process, int signal);
}
