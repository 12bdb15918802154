namespace Cluster.Commands.Journals;

/// <summary>The snapshots of a persistence id. Each part belongs to a listed snapshot, or to the id's one upload (C44).</summary>
internal static class SnapshotCommands
{
    private const int PartsMax = 8192;

    /// <summary>A claimed migration and a restore give more, and store what their source has.</summary>
    private const int ActorArguments = 9;

    /// <summary>Replies with OK, or with the higher token that the id has had, and then stores nothing.</summary>
    public static void Save(ref CommandCall call)
    {
        long number = call.Number(3), token = call.Number(4, least: 1), timestamp = call.Number(5);
        long parts = call.Number(7, least: 1, most: PartsMax), part = call.Number(6, most: parts - 1);
        var (staged, buffer) = (call.Keys.Staged, call.Keys.RentBuffer());
        var list = new Series(call.Keys);
        list.Open(call[1], JournalKeys.Snapshots, call[2]);
        var replaced = list.TryFind(number, buffer, out var value) ? Parts.Read(value) : default;
        var uploadKey = JournalKeys.Of(call[1], JournalKeys.Upload, call[2], call.Keys.RentBuffer());
        var upload = Parts.Read(call.Keys.ReadString(uploadKey).Span);
        bool isFinished = replaced.Token == token || upload == new Parts(token, 0);
        long received = isFinished ? parts : upload.Token == token ? upload.Count : 0;
        if (part > received) throw new CommandLimitException("ERR another snapshot of this persistence id was begun meanwhile");
        if (received == 0 && token < upload.Token)
        {
            call.Reply.Integer(upload.Token);
            return;
        }

        bool isNewFromActor = call.Count == ActorArguments && part == received;
        if (isNewFromActor && IsPassed(ref call, list, number))
            throw new CommandLimitException("ERR the snapshot is outdated: an undo or a deletion has removed all events after it");
        call.Reply.Ok();
        if (part < received) return;

        if (part == 0) Discard(ref call, call[2], upload);
        staged.Put(KeyOfPart(ref call, call[2], token, part), call[8]);
        buffer.Clear();
        buffer.AppendVarint(token);
        buffer.AppendVarint(part + 1);
        buffer.AppendVarint(timestamp);
        if (part + 1 < parts)
        {
            staged.Put(uploadKey, buffer.Span);
            return;
        }

        Discard(ref call, call[2], replaced);
        list.Set(number, buffer.Span);
        list.Save();
        // The token outlives its snapshot, because a repetition may arrive at any time.
        buffer.Clear();
        buffer.AppendVarint(token);
        buffer.AppendVarint(0);
        staged.Put(uploadKey, buffer.Span);
    }

    /// <summary>C89: the same, but it replies with -1 if the number has another snapshot, or the id's highest is above the limit.</summary>
    public static void SaveIfMissing(ref CommandCall call)
    {
        var series = new Series(call.Keys);
        series.Open(call[1], JournalKeys.Events, call[2]);
        bool hasPassed = series.Last > call.Number(9);
        series.Open(call[1], JournalKeys.Snapshots, call[2]);
        bool isListed = series.TryFind(call.Number(3), call.Keys.RentBuffer(), out var value);
        if (isListed ? Parts.Read(value).Token != call.Number(4) : hasPassed) call.Reply.Integer(-1);
        else Save(ref call);
    }

    public static void List(ref CommandCall call)
    {
        var list = new Series(call.Keys);
        list.Open(call[1], JournalKeys.Snapshots, call[2]);
        var page = call.Keys.RentBuffer();
        list.ReadBack(call.Number(3), page);
        call.Reply.Bulk(page.Span);
    }

    public static void Load(ref CommandCall call)
    {
        var part = call.Keys.RentBuffer();
        if (call.Keys.Staged.TryRead(KeyOfPart(ref call, call[2], call.Number(3), call.Number(4)), part)) call.Reply.Bulk(part.Span);
        else call.Reply.Nil();
    }

    /// <summary>The token keeps a late repetition from dropping a newer snapshot with the same number.</summary>
    public static void Drop(ref CommandCall call)
    {
        bool isDropped = TryDrop(ref call, call[2], call.Number(3), call.Number(4, least: 1));
        call.Reply.Integer(isDropped ? 1 : 0);
    }

    public static bool TryDrop(scoped ref CommandCall call, scoped ReadOnlySpan<byte> id, long number, long token)
    {
        var list = new Series(call.Keys);
        list.Open(call[1], JournalKeys.Snapshots, id);
        var parts = list.TryFind(number, call.Keys.RentBuffer(), out var value) ? Parts.Read(value) : default;
        if (parts.Token != token) return false;
        Discard(ref call, id, parts);
        list.Remove(number);
        list.Save();
        return true;
    }

    /// <summary>The number of the id's newest snapshot if that has the token, and else -1.</summary>
    public static long NewestWith(scoped ref CommandCall call, scoped ReadOnlySpan<byte> id, long token)
    {
        var list = new Series(call.Keys);
        list.Open(call[1], JournalKeys.Snapshots, id);
        var page = call.Keys.RentBuffer();
        list.ReadBack(long.MaxValue, page);
        if (page.Length == 0) return -1;
        var newest = SeriesEntry.At(page.Span, 0);
        while (newest.End < page.Length) newest = SeriesEntry.At(page.Span, newest.End);
        return Parts.Read(newest.ValueIn(page)).Token == token ? newest.Number : -1;
    }

    /// <summary>C44: whether the id has used higher numbers, and has neither an event nor a snapshot to show for them.</summary>
    private static bool IsPassed(scoped ref CommandCall call, scoped in Series snapshots, long number)
    {
        var events = new Series(call.Keys);
        events.Open(call[1], JournalKeys.Events, call[2]);
        return number < events.Last && !HasFrom(ref call, events, number + 1) && !HasFrom(ref call, snapshots, number);
    }

    /// <summary>Whether an entry has that number or a higher one.</summary>
    private static bool HasFrom(scoped ref CommandCall call, scoped in Series series, long number)
    {
        var found = call.Keys.RentBuffer();
        series.Read(number, long.MaxValue, found, bytes: 1);
        return found.Length > 0;
    }

    private static void Discard(scoped ref CommandCall call, scoped ReadOnlySpan<byte> id, Parts parts)
    {
        for (long part = 0; part < parts.Count; part++) call.Keys.Staged.Delete(KeyOfPart(ref call, id, parts.Token, part));
    }

    private static ReadOnlySpan<byte> KeyOfPart(scoped ref CommandCall call, scoped ReadOnlySpan<byte> id, long token, long part)
    {
        var key = call.Keys.Scratch;
        JournalKeys.Of(call[1], JournalKeys.Part, id, key);
        key.AppendVarint(token);
        key.AppendVarint(part);
        return key.Span;
    }

    private readonly record struct Parts(long Token, long Count)
    {
        public static Parts Read(ReadOnlySpan<byte> value)
        {
            int at = 0;
            return value.IsEmpty ? default : new Parts(Varint.Read(value, ref at), Varint.Read(value, ref at));
        }
    }
}
