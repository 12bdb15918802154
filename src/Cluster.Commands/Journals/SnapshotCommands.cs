namespace Cluster.Commands.Journals;

/// <summary>The snapshots of a persistence id. Each part belongs to a listed snapshot, or to the id's one upload (C44).</summary>
internal static class SnapshotCommands
{
    private const int PartsMax = 8192;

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

        call.Reply.Ok();
        if (part < received) return;

        if (part == 0) Discard(ref call, upload);
        staged.Put(KeyOfPart(ref call, token, part), call[8]);
        buffer.Clear();
        buffer.AppendVarint(token);
        buffer.AppendVarint(part + 1);
        buffer.AppendVarint(timestamp);
        if (part + 1 < parts)
        {
            staged.Put(uploadKey, buffer.Span);
            return;
        }

        Discard(ref call, replaced);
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
        if (call.Keys.Staged.TryRead(KeyOfPart(ref call, call.Number(3), call.Number(4)), part)) call.Reply.Bulk(part.Span);
        else call.Reply.Nil();
    }

    /// <summary>The token keeps a late repetition from dropping a newer snapshot with the same number.</summary>
    public static void Drop(ref CommandCall call)
    {
        long number = call.Number(3), token = call.Number(4, least: 1);
        var list = new Series(call.Keys);
        list.Open(call[1], JournalKeys.Snapshots, call[2]);
        var parts = list.TryFind(number, call.Keys.RentBuffer(), out var value) ? Parts.Read(value) : default;
        call.Reply.Integer(parts.Token == token ? 1 : 0);
        if (parts.Token != token) return;
        Discard(ref call, parts);
        list.Remove(number);
        list.Save();
    }

    private static void Discard(ref CommandCall call, Parts parts)
    {
        for (long part = 0; part < parts.Count; part++) call.Keys.Staged.Delete(KeyOfPart(ref call, parts.Token, part));
    }

    private static ReadOnlySpan<byte> KeyOfPart(scoped ref CommandCall call, long token, long part)
    {
        var key = call.Keys.Scratch;
        JournalKeys.Of(call[1], JournalKeys.Part, call[2], key);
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
