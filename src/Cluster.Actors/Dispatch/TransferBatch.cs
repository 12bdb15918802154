using System.Runtime.InteropServices;

namespace Cluster.Actors.Dispatch;

/// <summary>
/// Makes the calls of several <see cref="SocketTransfer"/>s together: through an <see cref="IoRing"/>, or else in a row. The kernel's code
/// and ours then do not displace each other in the processor's caches for each client. One thread at a time.
/// </summary>
internal sealed class TransferBatch(bool triesRing) : IDisposable
{
    private readonly List<SocketTransfer> _transfers = [];
    private readonly byte[] _room = GC.AllocateUninitializedArray<byte>(IoRing.CallsMax * RoomBytes, pinned: true);
    private IoRing? _ring = triesRing ? IoRing.TryCreate() : null;

    /// <summary>One cache line more, so that short messages do not all fall into the same sets of the processor's cache.</summary>
    private static int RoomBytes => SocketTransfer.BytesMax + 64;

    public bool HasRing => _ring is not null;

    public bool IsFull => _transfers.Count == IoRing.CallsMax;

    /// <summary>A transfer of a closed socket is left out.</summary>
    public void Add(SocketTransfer transfer)
    {
        if (SocketCalls.TryAddReference(transfer.Socket)) _transfers.Add(transfer);
    }

    public void Run()
    {
        var transfers = CollectionsMarshal.AsSpan(_transfers);
        Span<int> results = stackalloc int[IoRing.CallsMax];
        int made = transfers.Length > 1 ? RunInRing(transfers, results) : 0;
        for (int i = 0; i < transfers.Length; i++)
        {
            var transfer = transfers[i];
            transfer.Result = i < made ? results[i]
                : transfer.Sends ? SocketCalls.Send(transfer.Socket, transfer.Bytes.Span)
                : SocketCalls.Receive(transfer.Socket, RoomOf(i));
            transfer.Socket.DangerousRelease();
            if (transfer is { Sends: false, Result: > 0 }) transfer.Assign(RoomOf(i)[..transfer.Result]);
        }

        _transfers.Clear();
    }

    public void Dispose() => Interlocked.Exchange(ref _ring, null)?.Dispose();

    /// <summary>Returns how many calls were made. A ring that refuses one is given up.</summary>
    private int RunInRing(ReadOnlySpan<SocketTransfer> transfers, Span<int> results)
    {
        if (_ring is null) return 0;
        for (int i = 0; i < transfers.Length; i++)
        {
            var transfer = transfers[i];
            var room = RoomOf(i);
            if (transfer.Sends) transfer.Bytes.Span.CopyTo(room = room[..transfer.Bytes.Length]);
            _ring.Add((int)transfer.Socket.DangerousGetHandle(), room, transfer.Sends);
        }

        int made = _ring.Run(results);
        if (made < transfers.Length) Dispose();
        return made;
    }

    private Span<byte> RoomOf(int index) => _room.AsSpan(index * RoomBytes, SocketTransfer.BytesMax);
}
