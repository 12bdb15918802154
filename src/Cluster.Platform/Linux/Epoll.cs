using System.ComponentModel;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Cluster.Platform.Linux;

/// <summary>Linux's epoll, edge-triggered, with an eventfd that ends a wait. One thread waits, and any thread may wake it.</summary>
internal sealed unsafe partial class Epoll : IDisposable, IPoller
{
    public const uint Readable = 0x1;
    public const uint Writable = 0x4;

    /// <summary>Urgent data, an error or the end of the input. After one of them a short read does not mean that nothing is left.</summary>
    public const uint Exceptional = 0x2 | 0x8 | 0x10 | 0x2000;

    /// <summary>The key of the event that <see cref="Wake"/> causes.</summary>
    public const long WakeKey = 0;

    /// <summary>The most events of one poll.</summary>
    public const int EventsMax = 128;

    private const uint EdgeTriggered = 1u << 31;
    private const int CloseOnExec = 0x80000;
    private const int NonBlocking = 0x800;
    private const int ControlAdd = 1;
    private const int Interrupted = 4;

    /// <summary>An epoll_event is 32 bits of flags and a key of 64 bits. Only x64 has no padding between them.</summary>
    private static readonly int KeyOffset = RuntimeInformation.ProcessArchitecture == Architecture.X64 ? 4 : 8;

    private static readonly int EventBytes = KeyOffset + sizeof(long);

    private readonly SafeFileHandle _epoll = Own(Create(CloseOnExec));
    private readonly SafeFileHandle _wake;
    private readonly byte[] _events = new byte[EventsMax * EventBytes];

    /// <exception cref="IOException">The process has no file descriptors left.</exception>
    public Epoll()
    {
        _wake = Own(CreateEventDescriptor(0, CloseOnExec | NonBlocking));
        Add(_wake, Readable, WakeKey);
    }

    /// <summary>Closing the socket removes it.</summary>
    /// <exception cref="IOException">The kernel has no room for it.</exception>
    public void Add(SafeHandle socket, long key) => Add(socket, Readable | Writable | Exceptional, key);

    /// <summary>Returns the number of events.</summary>
    public int Poll(bool waits)
    {
        fixed (byte* events = _events)
        {
            int count = Wait(_epoll, events, EventsMax, waits ? -1 : 0);
            return count >= 0 ? count : Marshal.GetLastPInvokeError() == Interrupted ? 0 : throw Failure();
        }
    }

    public (long Key, uint Flags) this[int index] => (
        BitConverter.ToInt64(_events, index * EventBytes + KeyOffset), BitConverter.ToUInt32(_events, index * EventBytes));

    /// <summary>Every write is an edge, so the counter is never read.</summary>
    public void Wake()
    {
        if (WriteEventDescriptor(_wake, 1) != 0) throw Failure();
    }

    public void Dispose()
    {
        _epoll.Dispose();
        _wake.Dispose();
    }

    void IPoller.Add(Socket socket, long key) => Add(socket.SafeHandle, key);

    void IPoller.Arm(long key, uint flags)
    {
        // The kernel reports every edge.
    }

    void IPoller.Remove(long key)
    {
        // Closing the socket does.
    }

    private void Add(SafeHandle descriptor, uint flags, long key)
    {
        Span<byte> entry = stackalloc byte[16];
        MemoryMarshal.Write(entry, flags | EdgeTriggered);
        MemoryMarshal.Write(entry[KeyOffset..], key);
        if (Control(_epoll, ControlAdd, descriptor, entry) != 0) throw Failure();
    }

    private static SafeFileHandle Own(int descriptor) => descriptor >= 0 ? new SafeFileHandle(descriptor, true) : throw Failure();

    private static IOException Failure() => new("epoll: " + new Win32Exception(Marshal.GetLastPInvokeError()).Message);

    [LibraryImport("libc", EntryPoint = "epoll_create1", SetLastError = true)]
    private static partial int Create(int flags);

    [LibraryImport("libc", EntryPoint = "epoll_ctl", SetLastError = true)]
    private static partial int Control(SafeHandle epoll, int operation, SafeHandle descriptor, ReadOnlySpan<byte> entry);

    [LibraryImport("libc", EntryPoint = "epoll_wait", SetLastError = true)]
    private static partial int Wait(SafeHandle epoll, byte* events, int eventsMax, int timeoutMillis);

    [LibraryImport("libc", EntryPoint = "eventfd", SetLastError = true)]
    private static partial int CreateEventDescriptor(uint initial, int flags);

    [LibraryImport("libc", EntryPoint = "eventfd_write", SetLastError = true)]
    private static partial int WriteEventDescriptor(SafeHandle descriptor, ulong value);
}
