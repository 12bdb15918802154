namespace Cluster.Platform.Memory;

/// <summary>
/// Counts the memory of keys and of work against a <see cref="MemoryPlan"/>. Work is what clients hold, and leases. Either takes at most
/// two thirds of it, so neither starves the other. A <see cref="MemoryTurn"/> gets what those leave. Any thread.
/// </summary>
internal sealed class MemoryBudget(MemoryPlan plan)
{
    /// <summary>Work that has nothing to wait for may fill the process this far.</summary>
    private const int LoneWorkPercent = 96;

    private readonly Lock _takingTurn = new();
    private long _keyBytes;
    private long _clientBytes;
    private long _leasedBytes;
    private long _turnBytes;

    /// <summary>The nodes of a process share it, as they share the pools and caches.</summary>
    public static MemoryBudget OfProcess { get; } = new(MemoryPlan.OfContainer());

    public MemoryPlan Plan { get; set; } = plan;

    /// <summary>Null if the process is somebody else's: its size then says nothing about the node.</summary>
    public IResidentMemory? Resident { get; set; }

    public long KeyBytes => Volatile.Read(ref _keyBytes);

    public long ClientBytes => Volatile.Read(ref _clientBytes);

    public long LeasedBytes => Volatile.Read(ref _leasedBytes);

    public long TurnBytes => Volatile.Read(ref _turnBytes);

    public long TurnBytesMax => WorkBytes / 3;

    /// <summary>What the first turn in line waits for. Work that waits elsewhere leaves it free.</summary>
    public long AwaitedBytes { get => Volatile.Read(ref field); internal set => Volatile.Write(ref field, value); }

    /// <summary>The process may lack the room for the largest value.</summary>
    public bool IsTight => Resident is { IsTight: true };

    /// <summary>The first of the turns that wait holds it.</summary>
    internal SemaphoreSlim Line { get; } = new(1);

    private long BusyBytes => ClientBytes + LeasedBytes + TurnBytes;

    public long UsedBytes => Resident?.Bytes ?? KeyBytes + ClientBytes + LeasedBytes;

    /// <summary>What new keys may still take. Zero or less: none are accepted.</summary>
    public long KeyRoom => Math.Min(Plan.KeyBytesMax - KeyBytes, Resident is { IsExhausted: true } ? 0 : long.MaxValue);

    public long WorkBytes => Plan.WorkBytesBeside(Math.Min(KeyBytes, Plan.FollowerKeyBytesMax));

    /// <summary>This node's part of the smallest <see cref="WorkBytes"/> among its peers, which get copies of its large writes.</summary>
    public long PeerWorkBytes { get; set; } = long.MaxValue;

    public long LeasedBytesMax => WorkBytes / 3 * 2;

    public long ClientBytesMax => WorkBytes is var work && LeasedBytes < work / 3 ? work / 3 * 2 : Math.Max(work - LeasedBytes, work / 3);

    public bool AreClientsNearLimit => ClientBytes > 0 && ClientBytes > ClientBytesMax / 2;

    /// <summary>The size in this process of a cache or queue that has that many bytes where memory is ample.</summary>
    public static long Scale(long bytes) => (long)(bytes * OfProcess.Plan.Share);

    /// <inheritdoc cref="Scale(long)"/>
    public static int Scale(int bytes) => (int)Scale((long)bytes);

    public void ChargeClients(long bytes) => Charge(ref _clientBytes, bytes);

    /// <summary>Whether work could take that much more now. It takes nothing.</summary>
    public bool HasRoom(long bytes) => Allows(LeasedBytes + bytes, bytes);

    /// <summary>Precedes an allocation that is not leased, so that garbage makes room. False: it may pass the limit.</summary>
    public bool Expect(long bytes) => Resident?.TryMakeRoom(bytes, isOptional: false) != false;

    /// <summary>Whether work that can wait may allocate that much now. It goes near the limit only if no other work will end.</summary>
    public bool Admits(long bytes) => Resident is not { } process || process.TryMakeRoom(bytes, isOptional: true)
        || (BusyBytes < WorkBytes / 8 && process.Bytes + bytes <= Plan.Bytes / 100 * LoneWorkPercent);

    /// <param name="mayExceedShare">Only the size of the process limits it.</param>
    internal bool TryTakeTurn(long bytes, bool mayExceedShare)
    {
        lock (_takingTurn)
        {
            bool isWithinShare = TurnBytes + bytes <= TurnBytesMax && BusyBytes + bytes <= WorkBytes;
            // The other turns may not have allocated anything yet, so the size of the process need not show them.
            if (!(isWithinShare || mayExceedShare) || !Admits(TurnBytes + bytes))
                return false;
            Interlocked.Add(ref _turnBytes, bytes);
            return true;
        }
    }

    internal void EndTurn(long bytes) => Interlocked.Add(ref _turnBytes, -bytes);

    internal void ChargeKeys(long bytes) => Charge(ref _keyBytes, bytes);

    /// <summary>For memory that is given back, or that cannot be refused.</summary>
    internal void ChargeLeased(long bytes) => Interlocked.Add(ref _leasedBytes, bytes);

    internal bool TryLease(long bytes)
    {
        // The first check keeps a hopeless request out of the count, where it would make others fail.
        if (!IsWithinWork(LeasedBytes + bytes))
            return false;
        if (Allows(Interlocked.Add(ref _leasedBytes, bytes), bytes))
            return true;
        ChargeLeased(-bytes);
        return false;
    }

    private bool Allows(long leased, long growth) => IsWithinWork(leased) && Resident?.TryMakeRoom(growth, isOptional: true) != false;

    private bool IsWithinWork(long leased) => leased <= LeasedBytesMax && leased + ClientBytes <= WorkBytes;

    private void Charge(ref long counter, long bytes)
    {
        Interlocked.Add(ref counter, bytes);
        if (bytes > 0)
            Expect(bytes);
    }
}
