using System.Buffers;
using System.Buffers.Binary;
using Cluster.Shards.Topology;

namespace Cluster.Shards.Resharding;

/// <summary>
/// One attempt to fill the children, up to the pause of the parents (docs/design/moves.md#the-copy).
/// Invariants:
/// I1 A scanned key is at least as new as the replay's position, and is written before any later record. So the last write of a key wins.
/// I2 Pages are scanned only after the replay has passed the scan of the heads. A live head that the scan has missed is in those records.
/// I3 M35 holds after every part. Positions are stored only once all children have what was replayed up to them, and are read only once no
///    earlier attempt can store any. So a crash at any point leaves a copy that the next attempt may keep, unless a shard has lost records.
/// </summary>
/// <param name="begun">The first parent's mark.</param>
internal sealed class MoveCopy(MoveClient client, ShardMap map, Func<ShardLayout> layout, MoveSettings settings, MoveMark begun)
{
    /// <summary>Longer than a failover. A shard that stays away must not keep the others paused.</summary>
    private static readonly TimeSpan PauseMax = TimeSpan.FromSeconds(3);

    private readonly CopySorter _sorter = new(map, layout().IsForced, settings.PartBytes);
    private readonly Dictionary<int, long> _replayed = [];

    /// <summary>Each child's newest reply to a mark.</summary>
    private readonly Dictionary<int, MoveReply> _children = [];

    private readonly long _began = client.Time.GetTimestamp();
    private long _scannedBytes;
    private long? _pausedAt;

    /// <summary>The newest positions for the first child. Null while none may be stored.</summary>
    private long[]? _noted;

    /// <summary>See <see cref="CopyPositions.HistoryOf"/>. It combines all parents and children.</summary>
    private long _history;

    /// <summary>That of each parent when this attempt began.</summary>
    private long[] _parentHistories = [];

    /// <summary>The scan may meet many keys that the children have.</summary>
    private bool _scansAgain;

    /// <summary>Returns when all parents are paused, and the children have their keys.</summary>
    /// <param name="resumes">Keeps what earlier attempts have copied, if they have left their positions.</param>
    public async Task RunAsync(bool resumes)
    {
        var moving = await MarkParentsAsync(MovePhase.Moving).ConfigureAwait(false);
        _sorter.IsResumed = _scansAgain = resumes
            && CopyPositions.In((await ReadPositionsAsync(map.Children[0], 0).ConfigureAwait(false)).Body.Span) is not null;
        for (int i = 0; i < moving.Length; i++) _replayed[map.Parents[i]] = moving[i].Mark.Sequence;
        foreach (int child in map.Children) await WipeAsync(child).ConfigureAwait(false);
        await TakePositionsAsync().ConfigureAwait(false);
        foreach (int parent in map.Parents) await ScanAsync(parent).ConfigureAwait(false);
        await AwaitArchiveAsync().ConfigureAwait(false);

        (_pausedAt, _noted) = (client.Time.GetTimestamp(), null);
        var paused = await MarkParentsAsync(MovePhase.Paused).ConfigureAwait(false);
        await CheckParentsAsync(paused).ConfigureAwait(false);
        await ReplayAllAsync().ConfigureAwait(false);
        for (int i = 0; i < paused.Length; i++) await ReplayAsync(map.Parents[i], paused[i].Mark.Sequence).ConfigureAwait(false);
        await WriteAsync().ConfigureAwait(false);

        var (had, have) = (paused.Sum(static parent => parent.Number), _children.Values.Sum(static child => child.Number));
        if (had != have) throw new MoveRefusedException($"the copy has {have} keys in place of {had}: run `cluster verify`"); // M32
    }

    private async Task<MoveReply[]> MarkParentsAsync(MovePhase phase)
    {
        var marking = map.Parents.Select(parent => MarkAsync(parent, begun with { Phase = phase }));
        var replies = await Task.WhenAll(marking).ConfigureAwait(false);
        foreach (int child in map.Children)
            SlotHandover.CheckRoom(child, map.ParentsOf(child).Select(parent => replies[map.Parents.IndexOf(parent)].Body[sizeof(long)..]));
        return replies;
    }

    /// <summary>System keys go in any case, because the sorter numbers and merges some of them in memory.</summary>
    private async Task WipeAsync(int child)
    {
        var first = new MoveMark(MovePhase.Filling, begun.Move, begun.Attempt, Sequence: _sorter.IsResumed ? 1 : 0);
        _children[child] = await MarkAsync(child, first).ConfigureAwait(false);
        for (var cursor = new CopyCursor(CopyCursor.SystemKeys); cursor.Directory == CopyCursor.SystemKeys;)
        {
            var scan = new MoveRequest(MoveStep.Scan, default, _children[child].Lsn, cursor, settings.PartBytes);
            var found = await AskAsync(child, scan).ConfigureAwait(false);
            _sorter.Wipe(child, found.Body.Span);
            await WriteAsync().ConfigureAwait(false);
            cursor = found.Cursor;
        }
    }

    /// <summary>I3: each shard answers only once it has this attempt's mark, which a deposed leader lacks.</summary>
    private async Task TakePositionsAsync()
    {
        var asking = map.Children.Select(child => ReadPositionsAsync(child, _children[child].Lsn))
            .Concat(map.Parents.Select(parent => ReadPositionsAsync(parent, _replayed[parent])));
        var replies = await Task.WhenAll(asking).ConfigureAwait(false);
        _history = CopyPositions.Combine(replies.Select(static reply => reply.Number));
        _parentHistories = [.. replies.Skip(map.Children.Length).Select(static reply => reply.Number)];
        if (_sorter.IsResumed)
        {
            if (CopyPositions.In(replies[0].Body.Span) is not [.. var kept, var history] || history != _history) throw HistoryChanged();
            client.Logger?.Info("move {Move} keeps the keys that it has copied", begun.Move);
            for (int i = 0; i < kept.Length; i++) _replayed[map.Parents[i]] = kept[i];
        }

        _noted = [];
        NotePositions();
        await WriteAsync().ConfigureAwait(false);
    }

    /// <summary>A parent that has lost committed records gives their LSNs to new ones, which the replay may have passed.</summary>
    private async Task CheckParentsAsync(MoveReply[] paused)
    {
        var asking = map.Parents.Select((parent, i) => ReadPositionsAsync(parent, paused[i].Mark.Sequence));
        var replies = await Task.WhenAll(asking).ConfigureAwait(false);
        if (!replies.Select(static reply => reply.Number).SequenceEqual(_parentHistories)) throw HistoryChanged();
    }

    private static CopyBrokenException HistoryChanged() => new("a shard has got a new replica, or its only voter has restarted");

    private Task<MoveReply> ReadPositionsAsync(int shard, long committed) =>
        AskAsync(shard, new MoveRequest(MoveStep.ReadPositions, default, committed));

    private async Task ScanAsync(int parent)
    {
        for (var cursor = new CopyCursor(0); cursor.Directory < CopyCursor.End;)
        {
            var scan = new MoveRequest(MoveStep.Scan, default, _replayed[parent], cursor, settings.PartBytes);
            var found = await AskAsync(parent, scan).ConfigureAwait(false);
            _scansAgain |= cursor.Epoch != 0 && found.Cursor.Epoch != 0 && found.Cursor.Epoch != cursor.Epoch;
            if (_scansAgain) await WriteAsync().ConfigureAwait(false);
            _sorter.Add(parent, found.Body.Span, isLog: false);
            _scannedBytes += found.Body.Length;
            if (_scansAgain) await WriteAsync(MoveStep.AddMissing).ConfigureAwait(false);
            cursor = found.Cursor;
            if (found.Body.Length <= sizeof(int) && cursor.Directory != CopyCursor.Pages) continue;
            await CatchUpAsync().ConfigureAwait(false);
            await ReplayAsync(parent, found.Lsn).ConfigureAwait(false); // I2
            while (layout().BytesPerSecond is > 0 and var rate && _scannedBytes > rate * client.Time.GetElapsedTime(_began).TotalSeconds)
                await IdleAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Meanwhile the parents see which commands their clients use.</summary>
    private async Task AwaitArchiveAsync()
    {
        foreach (var (child, copied) in _children.ToArray())
        {
            while ((await AskAsync(child, new MoveRequest(MoveStep.AskArchive, default, copied.Lsn)).ConfigureAwait(false)).Number == 0)
                await IdleAsync().ConfigureAwait(false);
        }

        while (client.Time.GetElapsedTime(_began) < settings.Observation) await IdleAsync().ConfigureAwait(false);
        await CatchUpAsync().ConfigureAwait(false);
    }

    private async Task IdleAsync()
    {
        await client.PauseAsync(settings.IdlePause).ConfigureAwait(false);
        await CatchUpAsync().ConfigureAwait(false);
    }

    /// <summary>Up to each parent's present commit. A parent holds its writers while the replay is several replies behind.</summary>
    private async Task CatchUpAsync()
    {
        var reads = await ReplayAllAsync().ConfigureAwait(false);
        for (int i = 0; i < reads.Length; i++) await ReplayAsync(map.Parents[i], reads[i].Lsn).ConfigureAwait(false);
        await WriteAsync().ConfigureAwait(false);
    }

    /// <summary>One reply of each parent.</summary>
    private async Task<MoveReply[]> ReplayAllAsync()
    {
        var reads = await Task.WhenAll(map.Parents.Select(ReadLogAsync)).ConfigureAwait(false);
        for (int i = 0; i < reads.Length; i++) Take(map.Parents[i], reads[i]);
        return reads;
    }

    private async Task ReplayAsync(int parent, long through)
    {
        while (_replayed[parent] < through)
        {
            await WriteAsync().ConfigureAwait(false);
            Take(parent, await ReadLogAsync(parent).ConfigureAwait(false));
        }
    }

    private Task<MoveReply> ReadLogAsync(int parent) =>
        AskAsync(parent, new MoveRequest(MoveStep.ReadLog, default, _replayed[parent], default, settings.PartBytes));

    private void Take(int parent, MoveReply read)
    {
        if (read.Mark.Attempt != begun.Attempt) throw InAnotherAttempt(parent);
        _sorter.Add(parent, read.Body.Span, isLog: true);
        _replayed[parent] = read.Number;
    }

    private async Task WriteAsync(MoveStep step = MoveStep.Mark)
    {
        var taken = _sorter.Take();
        var writing = taken.Select(of => WriteAsync(of.Child, of.Parts, _children[of.Child], step));
        var replies = await Task.WhenAll(writing).ConfigureAwait(false);
        for (int i = 0; i < taken.Length; i++) _children[taken[i].Child] = replies[i];
        NotePositions();
    }

    /// <summary>What a child has left out does not count against the rate.</summary>
    private async Task<MoveReply> WriteAsync(int child, List<ArrayBufferWriter<byte>> parts, MoveReply last, MoveStep step)
    {
        foreach (var part in parts)
        {
            var next = last.Mark with { Sequence = last.Mark.Sequence + 1 };
            last = await MarkAsync(child, next, part.WrittenMemory, step).ConfigureAwait(false);
            if (step == MoveStep.AddMissing) Interlocked.Add(ref _scannedBytes, -BinaryPrimitives.ReadInt32LittleEndian(last.Body.Span));
        }

        return last;
    }

    /// <summary>I3: the children have all that was sorted. The positions go out with the next parts.</summary>
    private void NotePositions()
    {
        if (_noted is null) return;
        long[] now = [.. map.Parents.Select(parent => _replayed[parent]), _history];
        if (!_noted.AsSpan().SequenceEqual(now)) _sorter.Put(map.Children[0], CopyPositions.Key, CopyPositions.ValueOf(_noted = now));
    }

    private static CopyBrokenException InAnotherAttempt(int shard) => new($"shard {shard} is in another attempt") { KeepsCopy = true };

    private async Task<MoveReply> MarkAsync(int shard, MoveMark mark, ReadOnlyMemory<byte> body = default, MoveStep step = MoveStep.Mark)
    {
        var reply = await AskAsync(shard, new MoveRequest(step, mark, Body: body)).ConfigureAwait(false);
        bool isTaken = (reply.Mark.Phase, reply.Mark.Move, reply.Mark.Attempt) == (mark.Phase, mark.Move, mark.Attempt)
            && (mark.Phase != MovePhase.Filling || reply.Mark.Sequence == mark.Sequence);
        return isTaken ? reply : throw InAnotherAttempt(shard);
    }

    private async Task<MoveReply> AskAsync(int shard, MoveRequest request)
    {
        var reply = await client.AskAsync(shard, request, ThrowIfOver).ConfigureAwait(false);
        return reply.Objection.Length > 0 && !layout().IsForced
            ? throw new MoveRefusedException(MoveDriver.Objecting(reply.Objection))
            : reply;
    }

    private void ThrowIfOver()
    {
        if (layout().Cancellation is { Length: > 0 } reason) throw new MoveRefusedException(reason);
        if (_pausedAt is { } pause && client.Time.GetElapsedTime(pause) > PauseMax)
            throw new CopyBrokenException("a shard has not answered during the pause") { KeepsCopy = true };
    }
}
