using Cluster.Commands.Keys;

namespace Cluster.Shards.Batches;

/// <summary>
/// A cursor of SCAN: `20 bits position, 18 bits epoch, 5 bits scope, 10 bits shard`. It stays below 2^53, because some clients keep it in
/// a double. 0 is the beginning and the end. Once shards have more than 1,024 numbers, the epoch's top two bits are the shard's.
/// </summary>
/// <param name="Position">Of <see cref="Cluster.Storage.Store.ShardStore.TakeScanPage"/>; a multiple of <see cref="PositionStep"/>.</param>
/// <param name="Epoch">Names the store that gave the position. Another store has another order and starts the shard again.</param>
/// <param name="Scope">It has a meaning only for the nodes that choose the shards. 0 stands for all shards.</param>
internal readonly record struct ScanCursor(uint Position, int Epoch, int Shard, int Scope = 0)
{
    public const ulong ValueMax = KeyScan.CursorMax;
    public const uint PositionStep = 1 << 12;
    public const int EpochMask = (1 << (PositionShift - EpochShift)) - 1;

    /// <summary>The bits that a store's epoch uses. Release 0.2.0 used all.</summary>
    internal const int StoreEpochMask = (1 << StoreEpochBits) - 1;

    public const int ScopeMax = (1 << (EpochShift - ScopeShift)) - 1;

    /// <summary>The position, epoch and count that precede the pattern in the value of a <see cref="CommandKind.Scan"/>.</summary>
    internal const int ArgumentBytes = 12;

    private const int ScopeShift = 10;
    private const int EpochShift = 15;
    private const int PositionShift = 33;
    private const int StoreEpochBits = 16;

    public static ScanCursor Of(ulong cursor) => new(
        Position: (uint)(cursor >> PositionShift) * PositionStep,
        Epoch: (int)((cursor >> EpochShift) & EpochMask),
        Shard: (int)(cursor & ((1 << ScopeShift) - 1)),
        Scope: (int)((cursor >> ScopeShift) & ScopeMax));

    public ulong Value =>
        ((ulong)(Position / PositionStep) << PositionShift) | ((ulong)(Epoch | (Shard >> ScopeShift << StoreEpochBits)) << EpochShift)
        | (uint)((Scope << ScopeShift) | (Shard & ((1 << ScopeShift) - 1)));

    /// <param name="numbers">How many numbers the cluster's shards have had.</param>
    internal static ScanCursor Of(ulong cursor, int numbers) => Of(cursor) is var read && numbers <= 1 << ScopeShift
        ? read
        : read with { Epoch = read.Epoch & StoreEpochMask, Shard = read.Shard | (read.Epoch >> StoreEpochBits << ScopeShift) };
}
