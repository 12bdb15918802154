using System.ComponentModel;
using System.Runtime.InteropServices;

namespace Cluster.Bench.Compare.Load;

/// <summary>Waits for readable sockets, with a timeout finer than a millisecond. Needs Linux 5.11 and glibc 2.35.</summary>
internal sealed unsafe partial class Epoll(int socketsMax) : IDisposable
{
    private const int AddOperation = 1, Readable = 1, Interrupted = 4;

    /// <summary>Where an event's data begins, in units of four bytes. The structure is packed only on x64.</summary>
    private static readonly int DataPlace = RuntimeInformation.ProcessArchitecture == Architecture.X64 ? 1 : 2;

    private static readonly int EventSize = DataPlace + 2;

    private readonly int _descriptor = Checked(Create(0));
    private readonly int[] _events = new int[socketsMax * EventSize];

    /// <summary>The number of a socket that the last wait found readable.</summary>
    public int this[int index] => _events[index * EventSize + DataPlace];

    public void Add(int socket, int number)
    {
        int* entry = stackalloc int[] { Readable, 0, 0, 0 };
        entry[DataPlace] = number;
        Checked(Control(_descriptor, AddOperation, socket, entry));
    }

    /// <summary>Returns how many sockets are readable.</summary>
    public int Wait(TimeSpan timeout)
    {
        long ticks = Math.Max(0, timeout.Ticks);
        long* time = stackalloc long[] { ticks / TimeSpan.TicksPerSecond, ticks % TimeSpan.TicksPerSecond * TimeSpan.NanosecondsPerTick };
        fixed (int* events = _events)
        {
            int count = Wait(_descriptor, events, socketsMax, time, 0);
            return count < 0 && Marshal.GetLastPInvokeError() == Interrupted ? 0 : Checked(count);
        }
    }

    public void Dispose() => Checked(Close(_descriptor));

    private static int Checked(int result) => result >= 0 ? result : throw new Win32Exception(Marshal.GetLastPInvokeError());

    [LibraryImport("libc", EntryPoint = "epoll_create1", SetLastError = true)]
    private static partial int Create(int flags);

    [LibraryImport("libc", EntryPoint = "epoll_ctl", SetLastError = true)]
    private static partial int Control(int epoll, int operation, int socket, int* entry);

    [LibraryImport("libc", EntryPoint = "epoll_pwait2", SetLastError = true)]
    private static partial int Wait(int epoll, int* events, int count, long* timeout, nint signals);

    [LibraryImport("libc", EntryPoint = "close", SetLastError = true)]
    private static partial int Close(int descriptor);
}
