using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Cluster.Actors.Dispatch;

/// <summary>
/// Linux's io_uring, used only to make several calls of recv and send in one system call. None of them waits. One thread at a time.
/// Invariant: outside <see cref="Run"/> the kernel has no unfinished call, so it holds no buffer and no socket.
/// </summary>
internal sealed unsafe partial class IoRing : IDisposable
{
    public const int CallsMax = 32;

    private const long SetUpCall = 425, EnterCall = 426;
    private const uint IORING_SETUP_SUBMIT_ALL = 1 << 7, IORING_ENTER_GETEVENTS = 1;
    private const long IORING_OFF_SQ_RING = 0, IORING_OFF_SQES = 0x10000000;
    private const byte IORING_OP_SEND = 26, IORING_OP_RECV = 27;
    private const int MSG_DONTWAIT = 0x40, MSG_NOSIGNAL = 0x4000, EAGAIN = 11, EINTR = 4;
    private const int PROT_READ = 1, PROT_WRITE = 2, MAP_SHARED = 1, PR_GET_SECCOMP = 21;

    private readonly SafeFileHandle _ring;
    private readonly RingParameters _layout;
    private readonly byte* _queues;
    private readonly RingSubmission* _submissions;
    private int _added;

    private IoRing(int descriptor, in RingParameters layout)
    {
        (_ring, _layout) = (new SafeFileHandle(descriptor, ownsHandle: true), layout);
        _queues = (byte*)Map(QueuesBytes, IORING_OFF_SQ_RING);
        _submissions = (RingSubmission*)Map(CallsMax * sizeof(RingSubmission), IORING_OFF_SQES);
    }

    private int QueuesBytes =>
        Math.Max(_layout.Indexes + CallsMax * sizeof(uint), _layout.Completions + _layout.CompletionsMax * sizeof(RingCompletion));

    /// <summary>
    /// Returns null before Linux 5.18, and where io_uring is turned off. Under a filter of system calls it is not even tried, because the
    /// filter could end the process for it.
    /// </summary>
    public static IoRing? TryCreate()
    {
        var layout = new RingParameters { Flags = IORING_SETUP_SUBMIT_ALL };
        long descriptor = prctl(PR_GET_SECCOMP) == 0 ? Call(SetUpCall, CallsMax, (long)&layout, 0, 0, 0, 0) : -1;
        if (descriptor < 0) return null;
        var ring = new IoRing((int)descriptor, layout);
        if (ring._queues != null && ring._submissions != null) return ring;
        ring.Dispose();
        return null;
    }

    /// <param name="bytes">They must be pinned.</param>
    public void Add(int socket, Span<byte> bytes, bool sends)
    {
        ArgumentOutOfRangeException.ThrowIfEqual(_added, CallsMax);
        _submissions[_added] = new RingSubmission
        {
            Operation = sends ? IORING_OP_SEND : IORING_OP_RECV,
            Socket = socket,
            Address = (long)Unsafe.AsPointer(ref MemoryMarshal.GetReference(bytes)),
            Length = bytes.Length,
            Flags = MSG_DONTWAIT | MSG_NOSIGNAL,
            Number = _added,
        };
        ref uint tail = ref WordAt(_layout.SubmissionTail);
        WordAt(_layout.Indexes + (int)(tail++ % CallsMax) * sizeof(uint)) = (uint)_added++;
    }

    /// <summary>Returns how many of the first calls were made. Unless those are all, the ring must not be used again.</summary>
    /// <param name="results">As those of <see cref="SocketCalls"/>.</param>
    public int Run(Span<int> results)
    {
        (int made, _added) = (Math.Max(0, Enter(_added, awaited: 0)), 0);
        ref uint head = ref WordAt(_layout.CompletionHead);
        for (int left = made; left > 0; left--)
        {
            while (head == Volatile.Read(ref WordAt(_layout.CompletionTail))) Enter(0, awaited: left);
            var completion = ((RingCompletion*)(_queues + _layout.Completions))[head & (_layout.CompletionsMax - 1)];
            results[(int)completion.Number] = completion.Result switch
            {
                >= 0 => completion.Result,
                -EAGAIN => SocketCalls.WouldBlock,
                -EINTR => SocketTransfer.NotMade,
                _ => SocketCalls.Failed,
            };
            Volatile.Write(ref head, head + 1);
        }

        return made;
    }

    public void Dispose()
    {
        if (_queues != null) _ = munmap((nint)_queues, QueuesBytes);
        if (_submissions != null) _ = munmap((nint)_submissions, CallsMax * sizeof(RingSubmission));
        _ring.Dispose();
    }

    private ref uint WordAt(int offset) => ref *(uint*)(_queues + offset);

    private int Enter(int submitted, int awaited) =>
        (int)Call(EnterCall, _ring.DangerousGetHandle(), submitted, awaited, awaited > 0 ? IORING_ENTER_GETEVENTS : 0, 0, 0);

    private nint Map(int bytes, long part) => mmap(0, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, _ring, part) is not -1 and var at ? at : 0;

    [LibraryImport("libc", EntryPoint = "syscall")]
    private static partial long Call(long number, long first, long second, long third, long fourth, long fifth, long sixth);

    [LibraryImport("libc")]
    private static partial int prctl(int option);

    [LibraryImport("libc")]
    private static partial nint mmap(nint address, nint length, int protection, int flags, SafeHandle file, long offset);

    [LibraryImport("libc")]
    private static partial int munmap(nint address, nint length);

    /// <summary>The kernel's io_uring_params. All but the first two fields are offsets in the memory of the queues.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 120)]
    private struct RingParameters
    {
        [FieldOffset(4)] public int CompletionsMax;
        [FieldOffset(8)] public uint Flags;
        [FieldOffset(44)] public int SubmissionTail;
        [FieldOffset(64)] public int Indexes;
        [FieldOffset(80)] public int CompletionHead;
        [FieldOffset(84)] public int CompletionTail;
        [FieldOffset(100)] public int Completions;
    }

    /// <summary>The kernel's io_uring_sqe.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 64)]
    private struct RingSubmission
    {
        [FieldOffset(0)] public byte Operation;
        [FieldOffset(4)] public int Socket;
        [FieldOffset(16)] public long Address;
        [FieldOffset(24)] public int Length;
        [FieldOffset(28)] public int Flags;
        [FieldOffset(32)] public long Number;
    }

    /// <summary>The kernel's io_uring_cqe.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 16)]
    private struct RingCompletion
    {
        [FieldOffset(0)] public long Number;
        [FieldOffset(8)] public int Result;
    }
}
