using System.Runtime.InteropServices;

namespace Cluster.Storage.Log;

/// <summary>
/// The time slice of a thread. From Linux 6.12 on, a thread that wakes can take the core from one with a longer slice. Their shares of the
/// processor stay equal. Older kernels ignore the request and some containers refuse it, which costs only speed.
/// </summary>
internal static partial class TimeSlice
{
    private const uint NormalPolicy = 0;
    private const ulong NotInherited = 1;

    /// <summary>For the calling thread. It keeps its priority, and a policy that an operator has chosen.</summary>
    public static void Request(TimeSpan slice)
    {
        var (_, set, get) = SystemCalls.Of(RuntimeInformation.ProcessArchitecture);
        var attributes = default(Attributes);
        if (!OperatingSystem.IsLinux() || Call(get, 0, ref attributes, Attributes.Bytes, 0) != 0 || attributes.Policy != NormalPolicy)
            return;
        (attributes.Size, attributes.Flags, attributes.Nanos) = (Attributes.Bytes, NotInherited, (ulong)slice.TotalNanoseconds);
        _ = Call(set, 0, ref attributes, 0, 0);
    }

    [LibraryImport("libc", EntryPoint = "syscall")]
    private static partial long Call(long number, long thread, ref Attributes attributes, long third, long fourth);

    /// <summary>The kernel's sched_attr.</summary>
    [StructLayout(LayoutKind.Sequential, Size = Bytes)]
    private struct Attributes
    {
        public const int Bytes = 48;

        public uint Size;
        public uint Policy;
        public ulong Flags;
        public int Nice;
        public uint Priority;
        public ulong Nanos;
    }
}
