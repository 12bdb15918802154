using System.Globalization;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Cluster.Storage;

namespace Cluster.Actors.Slots.Changes;

/// <summary>
/// Committed changes of a shard for a reader on this node, from a replication slot on. In LSN order, each at least once: who comes back begins where his slot is, on any node with a replica of the
/// shard, whoever leads. Nothing is read ahead of him but one piece of the log, so a slow reader costs the log that his slot holds and one piece.
/// Only a few readers hold a large piece at a time; the others wait for their turn.
/// </summary>
public sealed class ChangeFeed(NodeContext node, SlotClient slots)
{
    /// <summary>Of one piece; a larger record comes whole.</summary>
    private const int PieceBytes = 256 << 10;

    private const int SmallPieceBytesMax = 512 << 10;
    private const int LargePiecesMax = 3;

    /// <summary>After this long without a change a reader is told that there is none.</summary>
    private static readonly TimeSpan Quiet = TimeSpan.FromSeconds(5);

    /// <summary>A reader who is here counts as one who uses his slot, also if he confirms nothing.</summary>
    private static readonly TimeSpan SignOfLife = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    private readonly SemaphoreSlim _largeTurns = new(LargePiecesMax);
    private int _waiting;

    /// <summary>Whether another reader waits until this piece is given back.</summary>
    public bool IsWaitedFor(CommittedRecords piece) => piece.Length > SmallPieceBytesMax && Volatile.Read(ref _waiting) > 0;

    /// <summary>Changes from the slot's place on, or behind <paramref name="after"/> if that is further. Ends by cancellation or with a <see cref="ChangeFeedException"/>.</summary>
    public async IAsyncEnumerable<Change> ReadAsync(int shard, string slot, Lsn after = default, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        await foreach (var records in ReadPiecesAsync(shard, slot, after, cancellation).ConfigureAwait(false))
        {
            var reader = new ChangeReader(records);
            while (reader.TryNext(out var change)) yield return change;
        }
    }

    /// <summary>The same in pieces, each valid until the next is asked for; an empty one says that everything up to its Last has been told.</summary>
    public async IAsyncEnumerable<CommittedRecords> ReadPiecesAsync(int shard, string slot, Lsn after, [EnumeratorCancellation] CancellationToken cancellation)
    {
        after = Lsn.Max(after, await PlaceOf(shard, slot, cancellation).ConfigureAwait(false));
        long seenAt = node.Time.GetTimestamp();
        // The first answer comes at once, so that a reader of a quiet shard knows that he is heard.
        for (var wait = TimeSpan.Zero; ; wait = Quiet)
        {
            using var records = await ReadPieceAsync(shard, new ReadRecords(after, PieceBytes, wait), cancellation).ConfigureAwait(false);
            if (records.Verdict == ReadVerdict.Unavailable) throw Unavailable(shard);
            if (records.Verdict == ReadVerdict.Released)
                throw new ChangeFeedException(string.Create(CultureInfo.InvariantCulture, $"the log of shard {shard} begins with LSN {records.First.Value}, behind what was asked for: see `cluster slot list`, and begin from a snapshot"), mayPass: false);
            after = records.Last;
            try
            {
                yield return records;
            }
            finally
            {
                if (records.Length > SmallPieceBytesMax) _largeTurns.Release();
                records.Dispose();
            }

            if (node.Time.GetElapsedTime(seenAt) < SignOfLife) continue;
            seenAt = node.Time.GetTimestamp();
            await ConfirmAsync(shard, slot, Lsn.None).ConfigureAwait(false);
        }
    }

    /// <summary>Everything up to there is handled: it is not told again, and its log may go. Null, or why it could not be confirmed; it may be repeated.</summary>
    public async Task<string?> ConfirmAsync(int shard, string slot, Lsn through) =>
        (await slots.Ask(shard, slot, SlotCommand.Advance(through.Value, now: false)).ConfigureAwait(false)).Error;

    /// <summary>A large piece comes with a turn, which the caller releases.</summary>
    private async Task<CommittedRecords> ReadPieceAsync(int shard, ReadRecords request, CancellationToken cancellation)
    {
        var records = await Ask<CommittedRecords>(shard, request, cancellation).ConfigureAwait(false);
        if (records.Length <= SmallPieceBytesMax || await _largeTurns.WaitAsync(0, cancellation).ConfigureAwait(false)) return records;
        records.Dispose();
        Interlocked.Increment(ref _waiting);
        try
        {
            await _largeTurns.WaitAsync(cancellation).ConfigureAwait(false);
        }
        finally
        {
            Interlocked.Decrement(ref _waiting);
        }

        CommittedRecords? again = null;
        try
        {
            return again = await Ask<CommittedRecords>(shard, request, cancellation).ConfigureAwait(false);
        }
        finally
        {
            if (again is not { Length: > SmallPieceBytesMax }) _largeTurns.Release();
        }
    }

    /// <summary>The last record that the slot does not need, as its leader knows it.</summary>
    private async Task<Lsn> PlaceOf(int shard, string name, CancellationToken cancellation)
    {
        var reply = await slots.Ask(shard, name, SlotCommand.Advance(0, now: false)).WaitAsync(cancellation).ConfigureAwait(false);
        if (reply.Error is { } error) throw new ChangeFeedException(error, mayPass: !error.StartsWith("NOSLOT", StringComparison.Ordinal) && !error.StartsWith("SLOTLOST", StringComparison.Ordinal));
        return new Lsn(reply.Restart - 1);
    }

    private async Task<T> Ask<T>(int shard, object request, CancellationToken cancellation)
    {
        if (node.ShardActor(shard) is not { } actor) throw Unavailable(shard);
        try
        {
            return await actor.Ask<T>(request, Patience, cancellation).ConfigureAwait(false);
        }
        catch (AskTimeoutException)
        {
            throw Unavailable(shard);
        }
    }

    private static ChangeFeedException Unavailable(int shard) =>
        new(string.Create(CultureInfo.InvariantCulture, $"this node has no running replica of shard {shard}: go on at another node, or here in a moment"), mayPass: true);
}
