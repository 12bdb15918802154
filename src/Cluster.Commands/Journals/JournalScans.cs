namespace Cluster.Commands.Journals;

/// <summary>
/// Finds what no series lists, among the shard's system keys. A reply has the names of one step, perhaps with repetitions, and then the
/// next cursor. 0 is the beginning and the end.
/// </summary>
internal static class JournalScans
{
    private const int FirstKey = 2;

    /// <summary>A partition has a smaller key than that, such as its time. So the search for partitions reads no leaves.</summary>
    private const int SmallBytes = 512;

    [ThreadStatic]
    private static ArgumentList? _words;

    private enum Purpose
    {
        Partitions,
        Snapshots,
        Erase,
    }

    /// <summary>Those that the caller could give as a key itself. The keys only choose the shard.</summary>
    public static void Partitions(ref CommandCall call) => Step(ref call, Purpose.Partitions);

    public static void Snapshots(ref CommandCall call) => Step(ref call, Purpose.Snapshots);

    public static void Erase(ref CommandCall call) => Step(ref call, Purpose.Erase);

    private static void Step(ref CommandCall call, Purpose purpose)
    {
        SeriesReads.RequireOwn(ref call, FirstKey, call.Count);
        for (int key = FirstKey; purpose == Purpose.Erase && key < call.Count; key++)
        {
            if (PartitionState.Of(call.Keys, call[key]) is not [PartitionState.Dropping, ..])
                throw new CommandLimitException("ERR the journal is not being dropped, or another drop has finished");
            call.Keys.Note.Begin(NoteCode.DeletePartition, call[key]);
        }

        ByteBuffer found = call.Keys.RentBuffer(), named = call.Keys.RentBuffer();
        ulong next = call.Keys.Staged.ScanSystemKeys(
            (ulong)call.Number(1), purpose == Purpose.Partitions ? SmallBytes : int.MaxValue, found);
        var clock = new StoredNumber(call.Keys, JournalKeys.Clock);
        int mark = call.BeginArray(), count = 0;
        for (int at = 0; at < found.Length;)
        {
            var key = JournalFields.ReadSized(found.Span, ref at);
            byte kind = JournalKeys.Split(key, out var partition, out var name);
            if (kind == JournalKeys.Clock && purpose != Purpose.Snapshots && clock.IsLeftByDrop(partition)) continue;
            if (kind == 0 || !(purpose == Purpose.Partitions ? TryAdd(named, partition) : IsAsked(ref call, partition))) continue;
            if (purpose == Purpose.Partitions && !MayName(ref call, partition)) continue;
            if (purpose == Purpose.Erase && kind == JournalKeys.Clock) clock.LeaveAfterDrop(partition);
            else if (purpose == Purpose.Erase && kind != JournalKeys.State) call.Keys.Staged.Delete(key);
            if (purpose == Purpose.Erase || (purpose == Purpose.Snapshots && kind != JournalKeys.Snapshots)) continue;
            call.Reply.Bulk(purpose == Purpose.Partitions ? partition : name);
            count++;
        }

        call.Reply.Integer((long)next);
        call.EndArray(mark, count + 1);
    }

    private static bool MayName(ref CommandCall call, scoped ReadOnlySpan<byte> partition)
    {
        var words = _words ??= new ArgumentList();
        words.Clear();
        for (int i = 0; i < FirstKey; i++) words.Add(call[i]);
        words.Add(partition);
        return call.Keys.Commands.Allows(DataCommands.Find(call[0])!, words.Arguments);
    }

    private static bool TryAdd(ByteBuffer names, ReadOnlySpan<byte> name)
    {
        for (int at = 0; at < names.Length;)
            if (JournalFields.ReadSized(names.Span, ref at).SequenceEqual(name)) return false;
        names.AppendSized(name);
        return true;
    }

    private static bool IsAsked(ref CommandCall call, scoped ReadOnlySpan<byte> partition)
    {
        for (int key = FirstKey; key < call.Count; key++)
            if (call[key].SequenceEqual(partition)) return true;
        return false;
    }
}
